/** Requests with a state that a component shows. */
import { isPassing, sentence } from "./api";
import { live } from "./live.svelte";

/** Something that is read: again when its arguments change, when the server is back, and after a failure that may pass. */
export class Reading<T> {
  value = $state.raw<T>();
  error = $state("");
  #asked = $state(0);

  /** With `every`, also so many milliseconds after each answer. */
  constructor(read: () => Promise<T>, every?: number) {
    $effect(() => {
      void [live.returns, this.#asked];
      let isWanted = true;
      const settle = (value: T | undefined, error: string, again?: number) => {
        if (!isWanted) return;
        [this.value, this.error] = [value, error];
        if (again) setTimeout(() => isWanted && this.again(), again);
      };
      read().then(
        (value) => settle(value, "", every),
        (error) => (isPassing(error) ? settle(this.value, sentence(error), 3000) : settle(undefined, sentence(error))),
      );
      return () => (isWanted = false);
    });
  }

  again() {
    this.#asked += 1;
  }
}

/** Something that a person does, one at a time. */
export class Action {
  busy = $state(false);
  error = $state("");

  async run(work: () => Promise<unknown>, event?: Event) {
    event?.preventDefault();
    if (this.busy) return;
    [this.busy, this.error] = [true, ""];
    try {
      await work();
    } catch (error) {
      this.error = sentence(error);
    } finally {
      this.busy = false;
    }
  }
}
