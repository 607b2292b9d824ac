/** A value saved in local storage. If storage is unavailable, it lasts until the next reload. */
export class Kept<T> {
  #value: T;
  #key: string;

  constructor(key: string, usual: T) {
    this.#key = `gavel:${key}`;
    this.#value = $state.raw(this.#read() ?? usual);
  }

  get value() {
    return this.#value;
  }

  set value(value: T) {
    this.#value = value;
    try {
      localStorage.setItem(this.#key, JSON.stringify(value));
    } catch (error) {
      console.warn(`failed to save ${this.#key}`, error);
    }
  }

  #read() {
    try {
      return JSON.parse(localStorage.getItem(this.#key) ?? "null") as T | null;
    } catch {
      return null;
    }
  }
}
