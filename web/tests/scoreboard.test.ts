import { button, cell, expect, link, look, named, row, signIn, test } from "./fixtures";
import { RIGHT, WRONG, type Server } from "./server";

/** Creates the problem `parts`, whose two subtasks have the inputs `Bo` and `Cy`. */
function addSubtasks(server: Server) {
  const write = (path: string, text: string) => server.write(`testdata/problems/parts/${path}`, text);
  const limits = { time_limit: 2 };
  write("problem.yaml", JSON.stringify({ problem_format_version: "2025-09", name: "Parts", type: "scoring", limits }));
  write("statement/problem.en.md", "Greet.");
  for (const [name, points] of Object.entries({ Bo: 30, Cy: 70 })) {
    write(`data/secret/${name}/test_group.yaml`, `max_score: ${points}\n`);
    write(`data/secret/${name}/1.in`, `${name}\n`);
    write(`data/secret/${name}/1.ans`, `Hello, ${name}!\n`);
  }
}

test("a team sees its frozen results as the jury does, under every scoring rule", async ({ page, server, visitor }) => {
  server.contest({ problems: [{ id: "parts" }, { id: "hello", points: 40 }], scoreboard_freeze_duration: "4:30:00" });
  server.problem("hello", "Hello");
  addSubtasks(server);
  await server.start();
  server.close();
  for (const source of ['print("Hello, Cy!")', 'print("Hello, Bo!")', "not Python !"])
    await server.submit("otters", source, "parts");
  for (const source of [WRONG, RIGHT, WRONG]) await server.submit("otters", source);
  const jury = await visitor();
  for (const [one, name] of [
    [page, "otters"],
    [jury, "judge"],
  ] as const) {
    await one.goto(`${server.url}/contests/cup`);
    await signIn(one, name);
  }
  await jury.getByLabel("Show unfrozen results").check();
  for (const [scoring, total] of Object.entries({
    // A partial score solves nothing.
    icpc: "1",
    "ioi-best": "110",
    "ioi-last": "30",
    atcoder: "110",
    ioi: "140",
  })) {
    await server.ask("/api/v1/contests/cup", { scoring }, "PATCH");
    await expect(row(jury, "Otters").locator(".solved")).toHaveText(total);
    await expect(row(jury, "Otters").locator(".wait")).toHaveCount(0);
    const figures = async (of: typeof page) =>
      (await row(of, "Otters").locator(".figure, .cell").allTextContents()).map((text) => text.replace("★", "").trim());
    await expect.poll(() => figures(page), scoring).toEqual(await figures(jury));
    if (scoring === "atcoder") await look(jury, "atcoder");
  }
});

test("the scoreboard has groups, medals, a summary and a past, and pins the own row", async ({ page, server }) => {
  const names = ["Trie Hard", "abacus", "Ölfarbe", ...Array.from({ length: 30 }, (_, at) => `Team ${at + 1}`)];
  const teams = names.map((name, at) => ({ id: `t${at}`, name, organization: `School ${at % 7}` }));
  server.contest({ teams, problems: [{ id: "hello", color: "green" }, { id: "coins" }] });
  await server.start();
  await server.ask("/api/v1/contests/cup", { medals: { gold: 1, silver: 1, bronze: 1 } }, "PATCH");
  for (const id of ["t1", "t4"]) await server.ask(`/api/v1/contests/cup/teams/${id}`, { groups: ["Juniors"] }, "PATCH");
  await page.goto(`${server.url}/contests/cup`);
  const shown = page.locator(".board tbody .team bdi");
  await expect(shown).toHaveText(["abacus", "Ölfarbe", ...names.slice(3), "Trie Hard"]);
  await expect(page.locator("thead .letter").first()).toHaveCSS("background-color", "rgb(0, 128, 0)");

  await page.getByLabel("Play as").selectOption("t0");
  await expect(page.locator(".pinned")).toContainText("Trie Hard");
  await row(page, "Trie Hard").scrollIntoViewIfNeeded();
  await expect(page.locator(".pinned")).toHaveCount(0);

  await server.submit("t3", RIGHT);
  for (const source of [WRONG, RIGHT]) await server.submit("t4", source);
  await server.submit("t5", WRONG);
  await expect(page.locator(".summary .cell").first()).toHaveText(/2\/3\s*5\d min/);
  await expect(row(page, "Team 2").first().getByTitle("silver medal")).toHaveText("2");
  await named(page, "Group").selectOption("Juniors");
  await expect(shown).toHaveText(["Team 2", "abacus"]);
  await expect(page.locator("tbody .rank")).toHaveText(["1", "2"]);
  await named(page, "Contest minute").fill("30");
  await expect(shown).toHaveText(["abacus", "Team 2"]);
  await expect(cell(page, "Team 2")).toBeEmpty();
  await button(page, "Back to the present").click();
  await expect(cell(page, "Team 2")).toContainText("2 tries");

  await page.setViewportSize({ width: 390, height: 800 });
  await expect(named(page, "Search teams")).toBeHidden();
  await button(page, "Search and filter").click();
  await named(page, "Group").selectOption("");
  await link(page, "Projector").click();
  await page.setViewportSize({ width: 1920, height: 1080 });
  await expect(shown.nth(14)).toBeInViewport();
  expect((await row(page, "abacus").boundingBox())?.height).toBeGreaterThan(48);
});
