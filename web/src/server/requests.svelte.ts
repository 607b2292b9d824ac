/** Reactive request state for components. */
import { isRetryable, sentence } from "./api";
import { live } from "./live.svelte";

/**
 * A query that runs again when its arguments change, after a reconnection and after a retryable
 * error.
 */
export class Reading<T> {
  value = $state.raw<T>();
  error = $state("");
  #asked = $state(0);

  /** With `every`, also polls that many milliseconds after each response. */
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
        (error) =>
          isRetryable(error) ? settle(this.value, sentence(error), 3000) : settle(undefined, sentence(error)),
      );
      return () => (isWanted = false);
    });
  }

  again() {
    this.#asked += 1;
  }
}

/** A user action. Calls are ignored while a previous one is running. */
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
