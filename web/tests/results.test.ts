import type { Page } from "@playwright/test";
import { replayer, scenesOf, type Plan } from "../src/results/ceremony";
import { button, expect, look, named, signIn, tab, test } from "./fixtures";
import { RIGHT, WRONG, type Server } from "./server";

/** Returns the texts and medals of a scoreboard's rows, from the top. */
const rowsOf = (page: Page) =>
  page.locator("tbody tr").evaluateAll((rows) =>
    rows
      .sort((a, b) => Number(a.ariaRowIndex) - Number(b.ariaRowIndex))
      .map((row) => ({
        texts: [...row.querySelectorAll(".rank, bdi, .figure, .cell")].map((one) => one.textContent.trim()),
        medal: row.querySelector(".rank span")?.className,
      })),
  );
const textsOf = async (page: Page) => (await rowsOf(page)).map((row) => row.texts);

/** Plays a contest that is frozen after 30 minutes. The otters then overtake the herons. */
async function play(server: Server) {
  const problems = [
    { id: "hello", rgb: "#e6194b" },
    { id: "again", rgb: "#4363d8" },
  ];
  for (const { id } of problems) server.problem(id);
  server.contest({ problems, scoreboard_freeze_duration: "4:30:00", medals: { gold: 1, silver: 1 } });
  await server.start();
  server.close();
  const { startTime } = await server.ask<{ startTime: string }>("/api/v1/contests/cup");
  for (const [team, problem, minute, source] of [
    ["herons", "hello", 5, RIGHT],
    ["moths", "hello", 9, RIGHT],
    ["otters", "hello", 20, WRONG],
    ["otters", "hello", 35, RIGHT],
    ["newts", "again", 38, WRONG],
    ["otters", "again", 40, RIGHT],
    ["herons", "hello", 45, WRONG],
  ] as const) {
    const at = new Date(Date.parse(startTime) + minute * 60_000).toISOString();
    const body = { contest: "cup", team, problem, language: "python3", source };
    await server.ask(`/api/v1/contests/cup/past-submissions?at=${at}`, body);
  }
  await server.ask("/api/v1/contests/cup/end", {});
  await expect.poll(() => server.ask("/api/v1/contests/cup/resolver")).toMatchObject({ numPending: 0 });
}

test("the resolver leads from the frozen to the live scoreboard and back", async ({ page, server, visitor }) => {
  await play(server);
  const audience = await visitor();
  await audience.goto(`${server.url}/contests/cup`);
  await page.goto(`${server.url}/contests/cup/results`);
  await expect(page.getByText("This page is for the jury")).toBeVisible();
  await signIn(page, "judge");
  await button(page, "results.csv").waitFor();
  await look(page, "results");
  await button(page, "Open the resolver").click();
  const status = named(page, "Resolver").getByRole("status");
  await expect(status).toHaveText("Frozen scoreboard");
  await expect.poll(() => textsOf(audience)).toEqual(await textsOf(page));

  const [scenes, winners] = [[] as unknown[], [] as string[]];
  while ((await status.innerText()) !== "Final standings") {
    scenes.push(await rowsOf(page));
    await page.keyboard.press(scenes.length % 2 ? "Space" : "PageDown");
    winners.push(...(await named(page, "Awards").allTextContents()));
    if (scenes.length === 1) await look(page, "resolver");
  }
  expect(winners).toEqual([expect.stringMatching(/Herons.*silver/is), expect.stringMatching(/Otters.*gold/is)]);
  await server.ask("/api/v1/contests/cup/thaw", {});
  await expect.poll(() => rowsOf(audience)).toEqual(await rowsOf(page));
  await page.reload();
  await expect(status).toHaveText("Final standings");
  for (const scene of scenes.reverse()) {
    await page.keyboard.press("ArrowLeft");
    expect(await rowsOf(page)).toEqual(scene);
  }

  // Under these rules, the herons fall.
  await server.ask("/api/v1/contests/cup", { scoring: "ioi-last" }, "PATCH");
  await page.reload();
  await expect(status).toHaveText("Frozen scoreboard");
  await page.keyboard.press("Shift+End");
  await expect.poll(() => rowsOf(audience)).toEqual(await rowsOf(page));

  await page.keyboard.press("Escape");
  await tab(page, "Results");
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "scoreboard.html").click()]);
  await download.saveAs(`${server.dir}/scoreboard.html`);
  await audience.goto(`file://${server.dir}/scoreboard.html`);
  await expect(audience.locator("tbody bdi")).toHaveText(["Otters", "Moths", "Badgers", "Herons", "Newts"]);
  await expect(audience.locator(".gold")).toHaveCSS("background-color", "rgb(247, 205, 70)");
});

test("a settled team has its final rank while it is tied with a frozen one", () => {
  const row = (teamId: string, rank: number) => ({ teamId, rank, problems: [] });
  const plan = {
    frozenRows: [row("newts", 1), row("otters", 1)],
    tieKeys: [0, 0],
    steps: [{ from: 0, to: 0, problem: 0, tieKey: 1 }],
    finalRows: [row("newts", 1), row("otters", 2)],
    awards: [],
  } as unknown as Plan;
  const ranks = scenesOf(plan)
    .map(replayer(plan))
    .map((rows) => rows[1]?.rank);
  expect(ranks.slice(0, 3)).toEqual([1, 2, 2]);
});
