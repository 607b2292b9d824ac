import { button, cell, expect, link, look, named, row, signIn, signOut, tab, test, write } from "./fixtures";
import { RIGHT } from "./server";

test("corrections and second answers reach a team, and a runner brings its balloon", async ({
  page,
  server,
  visitor,
}) => {
  const others = Array.from({ length: 24 }, (_, at) => ({ id: `p${at}` }));
  for (const { id } of others) server.problem(id);
  server.removeContest();
  await server.start();
  const testcases = [{ input: "Ada\n", output: "Hello, Ada!\n", sample: true }];
  await server.ask("/api/v1/problems", {
    id: "hello",
    name: "Greetings",
    statement: "Greet her.",
    timeLimitMs: 2000,
    testcases,
  });
  await server.ask("/api/v1/contests", {
    id: "cup",
    name: "Winter Cup",
    public: true,
    startTime: new Date(Date.now() - 600_000).toISOString(),
    duration: "2h",
    scoring: "ioi",
    rules: "Use **one** computer.\n\n- Test on [this page](/run).\n- Be kind.",
    problems: [{ id: "hello" }, ...others],
    teams: [
      { id: "otters", name: "Otters" },
      { id: "herons", name: "Herons" },
    ],
  });
  server.close();
  server.command("admin", "user", "add", "runner", "--role", "balloon", "--password-file", "password");
  await page.setViewportSize({ width: 1366, height: 800 });
  await page.goto(`${server.url}/contests/cup/overview`);
  await signIn(page, "otters");
  await expect(link(page, "this page")).toHaveAttribute("href", "/run");
  await expect(named(page, "Languages")).toContainText("solution.py");
  await link(page, "Greetings").click();
  await named(page, "Language").selectOption("python3");
  await write(page, "print(1 // 0)");
  await button(page, "Run samples").click();
  await expect(named(page, "Standard error")).toContainText("ZeroDivisionError");
  await expect(named(page, "Standard error")).toBeInViewport({ ratio: 1 });

  await server.ask("/api/v1/problems/hello", { statement: "Greet her by name.", timeLimitMs: 3000 }, "PATCH");
  await expect(page.locator(".statement")).toContainText("by name");
  await expect(named(page, "Corrections")).toContainText(/from 2 s to 3 s.*statement was corrected/s);
  await expect(named(page, "Source")).toHaveText("print(1 // 0)");

  const questions = "/api/v1/contests/cup/clarifications";
  const { id } = await server.ask<{ id: string }>(questions, { team: "otters", problem: "A", text: "With a comma?" });
  const staff = await visitor();
  await staff.goto(`${server.url}/contests/cup/clarifications`);
  await signIn(staff, "judge");
  await named(staff, "Answer").fill("And a space after it.");
  await server.ask(`${questions}/${id}/answer`, { text: "Yes.", public: true });
  await expect(staff.getByText("while you were typing")).toBeVisible();
  const [question] = await Promise.all([staff.waitForEvent("dialog"), button(staff, "Send answer").click()]);
  expect(question.message()).toContain("Yes.");
  await expect(named(page, "Clarifications of this problem")).toContainText(/comma.*Yes\..*a space/s);
  await look(page, "corrected", { isBrief: true });
  await page.emulateMedia({ media: "print" });
  await expect(page.locator(".statement")).toBeVisible();
  await expect(page.locator("nav, button, .solving").filter({ visible: true })).toHaveCount(0);
  await page.emulateMedia({ media: "screen" });

  await server.submit("otters", RIGHT);
  await signOut(staff);
  await signIn(staff, "runner");
  await link(staff, "Enter").click();
  await button(staff, "Delivered").click();
  await expect(named(staff, "Already delivered")).toContainText("runner");
  await expect(named(staff, "To deliver")).toBeHidden();
  await named(staff, "Search balloons").fill("herons");
  await expect(named(staff, "Already delivered")).toBeHidden();
  await expect(link(staff, "Jury")).toHaveCount(0);

  await tab(page, "Scoreboard");
  await expect(cell(page, "Otters")).toContainText("100");
  await look(page, "wide", { isBrief: true });
  await page.setViewportSize({ width: 390, height: 800 });
  expect(await cell(page, "Otters").evaluate((one) => one.scrollWidth - one.clientWidth)).toBe(0);
  await cell(page, "Otters", 24).scrollIntoViewIfNeeded();
  await expect(cell(page, "Otters")).not.toBeInViewport();
  await expect(row(page, "Otters").locator(".team")).toBeInViewport();

  await server.ask("/api/v1/contests", {
    name: "Own Final",
    startTime: "2099-01-01T09:00:00Z",
    duration: "1h",
    teams: [{ id: "otters" }],
  });
  await server.ask("/api/v1/contests/cup/teams/otters", undefined, "DELETE");
  await link(page, "Gavel").click();
  await expect(page.locator(".banner h2")).toHaveText(["Own Final"]);
});
