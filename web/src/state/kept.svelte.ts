/** A value that this browser keeps. Where it keeps nothing, the value lasts as long as the page. */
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
      console.warn(`${this.#key} is not kept`, error);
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
