/** Measures the web UI results in docs/internals/benchmarks.md. */
import { setTimeout as pause } from "node:timers/promises";
import { expect, test } from "./fixtures";

declare global {
  interface Window {
    seen: { delays: number[]; longTasks: number[]; gaps: number[] };
  }
}

const percentile = (values: number[], part: number) =>
  +(values.toSorted((a, b) => a - b)[Math.floor(part * (values.length - 1))] ?? 0).toFixed(1);

/** Runs in the page. A task that is posted from a frame's callback runs when that frame is painted. */
function observe() {
  window.seen = { delays: [], longTasks: [], gaps: [] };
  new PerformanceObserver((list) =>
    window.seen.longTasks.push(...list.getEntries().map((one) => one.duration)),
  ).observe({ type: "longtask" });
  const frame = (before: number): number =>
    requestAnimationFrame((now) => {
      window.seen.gaps.push(now - before);
      frame(now);
    });
  frame(0);
  window.WebSocket = class extends WebSocket {
    constructor(url: string | URL) {
      super(url);
      this.addEventListener("message", ({ data, timeStamp }: MessageEvent<string>) => {
        if (data.includes('"delta"'))
          requestAnimationFrame(() => setTimeout(() => window.seen.delays.push(performance.now() - timeStamp)));
      });
    }
  };
}

test("300 teams, 13 problems, 20 verdicts a second", async ({ page, server, browser }) => {
  const problems = Array.from({ length: 13 }, (_, at) => ({ id: `p${at}` }));
  for (const { id } of problems) server.problem(id);
  server.contest({
    problems,
    teams: Array.from({ length: 300 }, (_, at) => ({
      id: `t${at}`,
      name: `Team ${at}`,
      organization: `School ${at % 40}`,
    })),
  });
  await server.start();
  let seed = 1;
  const draw = (below: number) => (seed = (seed * 48271) % 2147483647) % below;
  const submit = () =>
    server.submit(
      `t${draw(300)}`,
      `int puts(const char *); int main() { puts("Hello, ${draw(2) ? "Ada" : "Bob"}!"); }`,
      `p${draw(13)}`,
      "c",
    );
  for (let made = 0; made < 1500; made++) await submit();
  await expect
    .poll(() => server.ask("/api/v1/system"), { timeout: 100_000 })
    .toMatchObject({ admission: { outstanding: 0 } });

  const paints = { "/healthz": [] as number[], "/contests/cup": [] as number[] };
  for (let round = 0; round < 7; round++) {
    for (const [path, times] of Object.entries(paints)) {
      const fresh = await browser.newPage();
      await pause(700);
      await fresh.goto(server.url + path);
      times.push(
        Number(
          await (
            await fresh.waitForFunction(() => performance.getEntriesByName("first-contentful-paint")[0]?.startTime)
          ).jsonValue(),
        ),
      );
      await fresh.close();
    }
  }

  await page.addInitScript(observe);
  await page.goto(`${server.url}/contests/cup`);
  await expect(page.locator("tbody tr")).toHaveCount(75);
  await pause(1000);
  const loading = await page.evaluate(() => {
    window.seen.gaps = [];
    return window.seen.longTasks.splice(0);
  });
  await Promise.all(Array.from({ length: 400 }, (_, at) => pause(50 * at).then(submit)));
  const { delays, longTasks, gaps } = await page.evaluate(() => window.seen);
  expect(delays.length).toBeGreaterThan(20);
  console.log({
    scriptBytes: await page.evaluate(() =>
      (performance.getEntriesByType("resource") as PerformanceResourceTiming[])
        .filter((one) => one.name.endsWith(".js"))
        .reduce((sum, one) => sum + one.encodedBodySize, 0),
    ),
    firstPaintMs: { page: percentile(paints["/contests/cup"], 0.5), empty: percentile(paints["/healthz"], 0.5) },
    messageToPaintMs: { messages: delays.length, p50: percentile(delays, 0.5), p95: percentile(delays, 0.95) },
    longTasksMs: { loading, live: longTasks },
    frames: { all: gaps.length, late: gaps.filter((gap) => gap > 25).length },
  });
});
