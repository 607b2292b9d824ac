/** Who sees a contest and its problems, and what the pages say about that. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { button, cell, expect, link, look, manage, named, problemLink, signIn, tab, test } from "./fixtures";
import { RIGHT, type Server } from "./server";

const testcases = [{ input: "Ada\n", output: "Hello, Ada!\n" }];

/** Starts a server with the private problem `secret` and the public one `known`, and no contest. */
async function start(server: Server) {
  server.removeContest();
  await server.start();
  server.close();
  server.command("admin", "user", "add", "bystander", "--password-file", "password");
  await server.ask("/api/v1/problems", { id: "secret", name: "Secret Sauce", statement: "Greet.", testcases });
  await server.ask("/api/v1/problems", { id: "known", name: "Well Known", visibility: "public", testcases });
}

test("a contest from the form is private until its organiser publishes it", async ({ server, visitor }) => {
  await start(server);
  const [organiser, stranger] = [await visitor(), await visitor()];
  await organiser.goto(server.url);
  await signIn(organiser, "admin");
  await link(organiser, "New contest").click();
  await named(organiser, "Name").fill("Class Test");
  await named(organiser, "Start").fill("2099-01-09T09:00");
  await button(organiser, "Create contest").click();
  await button(organiser, "Add Secret Sauce").click();
  await button(organiser, "Add Well Known").click();
  await button(organiser, "Save").click();
  const readers = named(organiser, "Who sees it");
  await expect(readers).toContainText("The contest is private: only its teams and staff see it.");
  await expect(readers.getByRole("listitem")).toHaveText([
    /^Problem A .* before the start by only staff;.* after the end by staff and the teams/,
    /^Problem B .* during the contest by staff and the teams.* after the end by every account/,
  ]);
  await look(organiser, "readers");

  const address = organiser.url().replace("/manage/problems", "");
  await stranger.goto(address);
  await expect(stranger.locator("h1")).toHaveText(/^There is no contest with this id, or it is private/);
  await look(stranger, "private-contest", { isBrief: true });
  await signIn(stranger, "bystander");
  await expect(stranger.locator("h1")).toHaveText(/^There is no contest/);
  await link(stranger, "All contests").click();
  await expect(stranger.getByText("There are no contests.")).toBeVisible();

  await manage(organiser, "Settings");
  await named(organiser, "Anybody can watch").check();
  await button(organiser, "Save").click();
  await expect(named(organiser, "Notifications")).toContainText("Saved");
  for (const page of ["Check", "Control"]) {
    await manage(organiser, page);
    await expect(readers).toContainText("The contest is public: everybody sees it");
  }
  await stranger.goto(address);
  await expect(stranger.locator("h1")).toHaveText("Class Test");
});

test("a visitor gets the scoreboard of a public contest, and no link to a closed problem", async ({ page, server }) => {
  await start(server);
  await server.ask("/api/v1/contests", {
    id: "cup",
    name: "Winter Cup",
    public: true,
    startTime: new Date(Date.now() - 600_000).toISOString(),
    duration: "2h",
    problems: [{ id: "secret" }, { id: "known" }],
    teams: [{ id: "otters", name: "Otters" }],
  });
  const links = page.locator("a[href*='/contests/cup/problems/']");
  await page.goto(`${server.url}/contests/cup`);
  await expect(cell(page, "Otters")).toBeVisible();
  await server.submit("otters", RIGHT, "secret");
  await expect(cell(page, "Otters")).toContainText("★");
  await expect(page.locator(".board thead .cell")).toHaveText(["A", "B"]);
  await expect(links).toHaveCount(0);
  await look(page, "closed-board", { isBrief: true });
  await tab(page, "Overview");
  const problems = named(page, "Problems");
  await expect(problems).toContainText("Visitors cannot read the problems.");
  await expect(problems.getByRole("listitem")).toHaveText([/Problem A.*1 solved/s, /Problem B.*0 solved/s]);
  await expect(links).toHaveCount(0);
  await look(page, "closed-overview", { isBrief: true });

  await signIn(page, "bystander");
  await expect(problems).toContainText("Only the teams of this contest can read A.");
  await expect(problems.getByRole("link")).toHaveText(["Well Known"]);
  await problemLink(page, "B").click();
  await expect(page.locator("h1")).toHaveText("B. Well Known");
  await page.goto(`${server.url}/contests/cup/problems/A`);
  await expect(page.locator("h1")).toHaveText("Only the teams of this contest can read this problem");
  await expect(problemLink(page, "A")).toHaveCount(0);

  await server.ask("/api/v1/contests/cup/teams/otters/members/bystander", {});
  await expect(page.locator("h1")).toHaveText("A. Secret Sauce");
});

test("the pages of a problem show its embargo and who really sees it", async ({ page, server }) => {
  await start(server);
  const settings = { problem_format_version: "2025-09", name: "Soon", limits: { time_limit: 2 } };
  server.write("soon/problem.yaml", JSON.stringify({ ...settings, embargo_until: "2099-01-01" }));
  server.write("soon/statement/problem.en.md", "Wait.");
  for (const file of ["1.in", "1.ans"]) server.write(`soon/data/secret/${file}`, "1\n");
  execFileSync("python3", ["-m", "zipfile", "-c", "soon.zip", "soon"], { cwd: server.dir });
  await page.goto(`${server.url}/problems/secret?edit=publish`);
  await signIn(page, "admin");
  await expect(page.getByText("Only staff see this problem now.")).toBeVisible();
  await page.getByRole("radio", { name: "Public" }).check();
  await button(page, "Save visibility").click();
  await expect(page.getByText("Every account of every tenant sees this problem now.")).toBeVisible();

  await link(page, "Problems").click();
  await link(page, "New problem").click();
  await link(page, "Upload a file").click();
  await page.getByLabel("Archive").setInputFiles(join(server.dir, "soon.zip"));
  await named(page, "Visibility").filter({ visible: true }).selectOption("public");
  await button(page, "Upload").click();
  await expect(page.getByText("Only staff see this problem now.")).toContainText("keeps it private until 2099-01-01");
  await link(page, "Publish").click();
  await look(page, "embargo", { isBrief: true });
  await page.goto(`${server.url}/problems/soon`);
  await expect(page.getByText("Embargo until 2099-01-01")).toBeVisible();
});
