import type { Page } from "@playwright/test";
import { button, cell, expect, link, look, manage, named, row, signIn, signOut, tab, test } from "./fixtures";
import { RIGHT, WRONG } from "./server";

const TEAMS = 30_000;
const nameOf = (number: number) => `Team ${`${number}`.padStart(5, "0")}`;

/** Returns a function that gives the uncompressed bytes received since its last call. */
async function meter(page: Page) {
  let bytes = 0;
  const session = await page.context().newCDPSession(page);
  await session.send("Network.enable");
  session.on("Network.dataReceived", ({ dataLength }) => (bytes += dataLength));
  session.on("Network.webSocketFrameReceived", ({ response }) => (bytes += Buffer.byteLength(response.payloadData)));
  return () => {
    const received = bytes;
    bytes = 0;
    return received;
  };
}

test("the scoreboard of 30,000 teams opens, scrolls, finds a team and stays live", async ({ page, server }) => {
  const problems = Array.from({ length: 8 }, (_, at) => ({ id: `p${at}` }));
  for (const { id } of problems) server.problem(id, `Greeting ${id}`);
  server.removeContest();
  await server.start();
  const teams = Array.from({ length: TEAMS }, (_, at) => ({
    id: at === 24_999 ? "otters" : `t${at + 1}`,
    name: nameOf(at + 1),
    organization: `School ${at % 2000}`,
  }));
  const startTime = new Date(Date.now() - 600_000).toISOString();
  await server.ask("/api/v1/contests", {
    id: "cup",
    name: "Open Round",
    public: true,
    startTime,
    duration: "2h",
    problems,
    teams,
  });
  server.close();
  const names = page.locator(".board tbody .team bdi");
  const received = await meter(page);
  await page.goto(`${server.url}/contests/cup`);
  await expect(names).toHaveCount(75);
  await expect(row(page, nameOf(1))).toBeInViewport();
  const opening = received();
  console.log(`${opening} bytes up to the first rows, including scripts`);
  expect(opening).toBeGreaterThan(20_000);
  expect(opening).toBeLessThan(500_000);

  await signIn(page, "otters");
  await expect(page.locator(".pinned")).toContainText(nameOf(25_000));
  const scroll = (part: number) =>
    page.evaluate((part) => scrollTo(0, part * (document.body.scrollHeight - innerHeight)), part);
  await scroll(1);
  await expect(row(page, nameOf(TEAMS))).toBeInViewport();
  await scroll(0.5);
  await expect(row(page, nameOf(TEAMS / 2))).toBeInViewport();
  received();
  // This moves the rank of every other team.
  await server.submit("t29000", RIGHT, "p0");
  await expect(row(page, nameOf(TEAMS / 2)).locator(".rank")).toHaveText("2");
  await expect(page.locator(".pinned .rank")).toHaveText("2");
  expect(received()).toBeLessThan(10_000);
  await scroll(0);
  await expect(names.first()).toHaveText(nameOf(29_000));
  await look(page, "round", { isBrief: true });
  await button(page, "Rank 2, your history").click();
  await expect(page.getByRole("dialog")).toContainText(nameOf(25_000));
  await button(page, "Close").click();
  await row(page, nameOf(1)).getByRole("button").focus();
  const edge = (of: string, side: "top" | "bottom") =>
    page.locator(of).evaluate((one, side) => one.getBoundingClientRect()[side], side);
  for (let step = 0; step < 20; step++) {
    await page.keyboard.press("Tab");
    expect(await edge(":focus", "bottom")).toBeLessThanOrEqual(await edge(".pinned", "top"));
  }
  await scroll(0);

  await named(page, "Search teams").fill("team 21234");
  await expect(names).toHaveText([nameOf(21_234)]);
  await server.submit("t21234", WRONG, "p1");
  await expect(cell(page, nameOf(21_234), 1)).toHaveText(/✗\s*1 try/);
  await named(page, "Search teams").clear();
  await named(page, "Find an organisation").fill("1999");
  await named(page, "Organisation").selectOption("School 1999");
  await expect(names).toHaveCount(TEAMS / 2000);

  await signOut(page);
  await signIn(page, "admin");
  await link(page, "Open Round").waitFor();
  received();
  await link(page, "Open Round").click();
  await tab(page, "Jury");
  const senders = named(page, "Submissions").locator("td.team");
  await expect(senders).toHaveText([nameOf(21_234), nameOf(29_000)]);
  await named(page, "Find a team").fill("29000");
  await named(page, "Filter by team").selectOption("t29000");
  await expect(senders).toHaveText([nameOf(29_000)]);
  await manage(page, "Teams");
  await named(page, "Search teams").fill("28765");
  await button(page, `Edit ${nameOf(28_765)}`).click();
  await named(page, "Name").fill("Renamed");
  await button(page, "Save").click();
  await expect(button(page, "Edit Renamed")).toBeVisible();
  await link(page, "Gavel").click();
  await expect(page.getByRole("article")).toContainText("30,000 teams");
  expect(received()).toBeLessThan(1_000_000);
});
