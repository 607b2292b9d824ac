/** The first pages of a list on the server. */
import { Reading } from "../server/requests.svelte";

export interface Page<Item> {
  items: Item[];
  nextCursor?: string | null;
}

export class Listing<Item> {
  readonly reading: Reading<Page<Item>>;
  #pages = $state(1);

  /** All pages are read again when the arguments of the first one change. */
  constructor(read: (cursor?: string) => Promise<Page<Item>>, every?: number) {
    this.reading = new Reading(async () => {
      let left = this.#pages;
      let all = await read();
      while (--left && all.nextCursor) {
        const next = await read(all.nextCursor);
        all = { ...next, items: [...all.items, ...next.items] };
      }
      return all;
    }, every);
  }

  get items() {
    return this.reading.value?.items ?? [];
  }

  get hasMore() {
    return Boolean(this.reading.value?.nextCursor);
  }

  more() {
    this.#pages += 1;
  }
}
