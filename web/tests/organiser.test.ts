import { execFileSync } from "node:child_process";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { button, expect, link, look, manage, named, passwordOn, row, signIn, tab, test, upload } from "./fixtures";

test("an edit that conflicts with someone else's is refused and explained", async ({ page, server }) => {
  const edit = (body: object) => server.ask("/api/v1/contests/cup", body, "PATCH");
  await server.start();
  await page.goto(`${server.url}/contests/cup/manage/settings`);
  await named(page, "Name").fill("My Cup");
  await edit({ name: "Their Cup", penaltyMinutes: 7 });
  await expect(page.locator(".banner .name")).toHaveText("Their Cup");
  const [refusal] = await Promise.all([
    page.waitForResponse((response) => response.request().method() === "PATCH"),
    button(page, "Save").click(),
  ]);
  expect(refusal.status()).toBe(412);
  await expect(page.getByRole("alert")).toContainText(/someone else.*Name: Their Cup/s);
  await expect(named(page, "Name")).toHaveValue("My Cup");
  await expect(named(page, "Penalty minutes")).toHaveValue("7");
  await look(page, "settings");
  await edit({ rules: "Be kind." });
  await expect(named(page, "Rules")).toHaveValue("Be kind.");
  await button(page, "Save").click();
  await expect
    .poll(() => server.ask("/api/v1/contests/cup"))
    .toMatchObject({ name: "My Cup", penaltyMinutes: 7, rules: "Be kind." });

  // Another contest cannot hide a problem from the teams of this one.
  await page.goto(`${server.url}/contests/@new?from=cup`);
  await named(page, "Name").fill("Next Cup");
  await named(page, "Start").fill("2099-01-09T09:00");
  await button(page, "Clone contest").click();
  await expect(named(page, "Warnings")).toContainText("hello");
  await button(page, "Dismiss").click();
  await manage(page, "Settings");
  await named(page, "Start").fill("2099-01-10T09:00");
  await button(page, "Save").click();
  await expect(named(page, "Warnings")).toContainText("hello");
  await page.goto(`${server.url}/contests/cup`);

  // Someone else extends the contest while the organiser is asked whether to end it.
  await manage(page, "Control");
  page.once("dialog", (dialog) => server.ask("/api/v1/contests/cup/extend", { by: "1h" }).then(() => dialog.accept()));
  await button(page, "End now").click();
  await expect(page.getByRole("alert")).toContainText("Nothing was done, because the contest has changed");
  await Promise.all([page.waitForEvent("dialog").then((dialog) => dialog.dismiss()), button(page, "End now").click()]);
  expect(await server.ask("/api/v1/contests/cup")).toMatchObject({ phase: "running" });
});

test("an organiser's own changes cause no conflict, however late their notices are", async ({ page, server }) => {
  page.on("dialog", (dialog) => dialog.accept());
  await page.routeWebSocket("**/ws", (socket) =>
    socket.connectToServer().onMessage((message) => message.includes("contest_changed") || socket.send(message)),
  );
  const clock = page.getByRole("button", { name: /^(Pause|Resume)$/ });
  async function pauseOrResume(after: string) {
    await manage(page, "Control");
    const answered = page.waitForResponse(/\/(pause|resume)\?/);
    await clock.click();
    expect.soft((await answered).status(), `after ${after}`).toBe(200);
    await expect(clock).toBeEnabled();
  }
  async function editOtters(change: () => Promise<unknown>) {
    await manage(page, "Teams");
    await button(page, "Edit Otters").click();
    await change();
    await page.keyboard.press("Escape");
  }
  await server.start();
  await page.goto(`${server.url}/contests/cup/manage/import`);

  await upload(page, "Spreadsheet", "teams.csv", "Team name\nWrens");
  await button(page, "Preview").click();
  await button(page, "Import").click();
  await link(page, "Check the setup").waitFor();
  await pauseOrResume("an import");

  const logo = await page.screenshot({ clip: { x: 0, y: 0, width: 48, height: 48 } });
  await editOtters(async () => {
    await upload(page, "Logo file", "logo.png", logo);
    await expect(button(page, "Remove the logo")).toBeEnabled();
  });
  await pauseOrResume("a new logo");

  await editOtters(async () => {
    await button(page, "Remove the logo").click();
    await expect(button(page, "Remove the logo")).toBeHidden();
    await expect(button(page, "Remove team")).toBeEnabled();
  });
  await pauseOrResume("the removal of a logo");

  await editOtters(async () => {
    await named(page, "Groups").fill("Juniors");
    await button(page, "Save").click();
    await page.getByRole("dialog").waitFor({ state: "hidden" });
  });
  await pauseOrResume("an edit of a team");
});

test("a tenant's admin imports a package, and gives a team a logo", async ({ page, server }) => {
  page.on("dialog", (dialog) => dialog.accept());
  server.problem("greet", "Greetings");
  cpSync(join(server.dir, "testdata/problems/greet"), join(server.dir, "finals/problems/own"), { recursive: true });
  server.write("finals/contest.yaml", "id: finals\nname: Finals\nstart_time: 2020-01-09T09:00:00Z\nduration: 5h\n");
  server.write("finals/teams.json", JSON.stringify([{ id: "7", name: "Wrens" }]));
  server.write("finals/accounts.yaml", JSON.stringify([{ username: "wrens", type: "team", team_id: "7" }]));
  execFileSync("python3", ["-m", "zipfile", "-c", "finals.zip", "finals"], { cwd: server.dir });
  await server.start();
  server.close();
  server.addTenant();
  await page.goto(`${server.url}/contests/@new?import`);
  await signIn(page, "ada");
  await upload(page, "Package or contest.yaml", "contest.yaml", "name: Finals\nduration: long\n");
  await button(page, "Preview").click();
  await expect(page.getByRole("alert")).toContainText("Not imported");
  await upload(page, "Package or contest.yaml", "finals.zip", readFileSync(join(server.dir, "finals.zip")));
  await named(page, "Other start").fill("2099-01-09T09:00");
  await button(page, "Preview").click();
  await expect(named(page, "Report")).toContainText(/a new contest.*2099.*1 problem: 1 created/s);
  await look(page, "import");
  await button(page, "Import").click();
  expect(await passwordOn(page, "Wrens")).toMatch(/^\S{8,}$/);
  await link(page, "Check the setup").click();
  await expect(page.getByText("0 of 1 signed in")).toBeVisible();

  await manage(page, "Teams");
  await button(page, "Edit Wrens").click();
  await upload(page, "Logo file", "logo.png", "not an image");
  await expect(page.getByRole("alert")).toContainText("PNG");
  await upload(page, "Logo file", "logo.png", await page.screenshot({ clip: { x: 0, y: 0, width: 48, height: 48 } }));
  await expect(button(page, "Remove the logo")).toBeVisible();
  await named(page, "Groups").fill("North, Juniors");
  await button(page, "Save").click();
  await expect(named(page, "Teams")).toContainText("North, Juniors");
  await manage(page, "Control");
  await button(page, "Start now").click();
  await tab(page, "Scoreboard");
  await expect(row(page, "Wrens").locator("img")).toHaveJSProperty("naturalWidth", 48);
  await manage(page, "Teams");
  await button(page, "Edit Wrens").click();
  await button(page, "Remove team").click();
  await expect(page.getByRole("heading", { name: "0 teams" })).toBeVisible();
});

test("an organiser assigns the columns of a sheet, and moves a member", async ({ page, server }) => {
  await server.start();
  server.close();
  server.addTenant();
  await page.goto(`${server.url}/contests/@new?import`);
  await signIn(page, "ada");
  await upload(
    page,
    "Package or contest.yaml",
    "contest.yaml",
    "name: Homework\nstart_time: 2099-01-09T09:00:00Z\nduration: 5h",
  );
  await button(page, "Preview").click();
  await button(page, "Import").click();
  await link(page, "Check the setup").click();
  await manage(page, "Import teams");
  await upload(
    page,
    "Spreadsheet",
    "class.csv",
    "Pupil;Code;School\nSam Lee;s1;North\nSam Lee;s2;North\nKim Roy;s3;West",
  );
  await button(page, "Preview").click();
  await expect(page.getByRole("alert")).toContainText("assign the columns");
  await named(page, "Read Pupil as").selectOption("name");
  await named(page, "Read Code as").selectOption("login");
  await button(page, "Preview").click();
  await expect(named(page, "Report")).toContainText("3 teams: 3 created");
  await look(page, "columns");
  page.on("dialog", (dialog) => dialog.accept());
  await button(page, "Import").click();
  await passwordOn(page, "Kim Roy");
  await manage(page, "Teams");
  await button(page, "Edit Kim Roy").click();
  await named(page, "Login of a new member").fill("s1");
  await button(page, "Add member").click();
  await expect(page.locator("dialog code")).toHaveText(["s1", "s3"]);
  await look(page, "members");
  await button(page, "Remove the member s3").click();
  await expect(page.locator("dialog code")).toHaveText(["s1"]);
});
