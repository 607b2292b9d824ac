/** Reactive request state for components. */
import { tick } from "svelte";
import { clearFields, showAtField } from "../parts/fields";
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
  #pending?: Promise<void>;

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
      this.#pending = read().then(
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

  /** Reads again, and waits for the response. */
  async refreshed() {
    this.again();
    await tick();
    await this.#pending;
  }
}

/**
 * A user action. Calls are ignored while a previous one is running. If it submits a form, an error
 * about one field is shown at that field.
 */
export class Action {
  busy = $state(false);
  error = $state("");

  async run(work: () => Promise<unknown>, event?: Event) {
    event?.preventDefault();
    if (this.busy) return;
    [this.busy, this.error] = [true, ""];
    const form = event?.target instanceof HTMLFormElement ? event.target : undefined;
    if (form) clearFields(form);
    try {
      await work();
    } catch (error) {
      if (!form || !showAtField(form, error)) this.error = sentence(error);
    } finally {
      this.busy = false;
    }
  }
}
