/** Chooses the rows to load: those on the screen, and some above and below. */
/** Windows begin at multiples of this, so that the server encodes one message for many pages. */
const STEP = 25;
/** The shortest time between two moves, which stays below the WebSocket's rate limit. */
const INTERVAL = 200;

export class Viewport {
  /** The positions of the first and the last row, from 1. */
  from = $state(1);
  to = $state(3 * STEP);

  /** Follows the body of a table that has room for `count` rows of one height. */
  follow(body: HTMLElement, count: () => number) {
    let timer: number | undefined;
    const measure = () => {
      timer = undefined;
      const { top, height } = body.getBoundingClientRect();
      const rowsIn = (pixels: number) => (height ? (pixels * count()) / height : 0);
      const skipped = STEP * Math.max(0, Math.floor(rowsIn(Math.min(height, -top)) / STEP) - 1);
      this.from = skipped + 1;
      this.to = skipped + STEP * Math.max(3, 2 + Math.ceil(rowsIn(innerHeight) / STEP));
    };
    const schedule = () => void (timer ??= window.setTimeout(measure, INTERVAL));
    const [resizes, listeners] = [new ResizeObserver(schedule), new AbortController()];
    resizes.observe(body, { box: "border-box" });
    // A wide table scrolls inside its frame.
    for (const type of ["scroll", "resize"])
      addEventListener(type, schedule, { capture: true, signal: listeners.signal });
    return () => {
      clearTimeout(timer);
      resizes.disconnect();
      listeners.abort();
    };
  }
}
