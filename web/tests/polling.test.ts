import { blockWebSockets, button, cell, expect, link, look, named, signIn, tab, test, write } from "./fixtures";
import { PASSWORD, RIGHT, WRONG } from "./server";

test("a contest is live without WebSockets", async ({ page, server, visitor }) => {
  server.contest({ start_time: "now+1:00:00" });
  await server.start();
  server.close();
  const unblock = await blockWebSockets(page);
  await page.clock.install({ time: Date.now() + 86_400_000 });
  await page.goto(`${server.url}/contests/cup/problems/A`);
  await signIn(page, "otters");
  await expect(page.getByText("The problems open when the contest starts")).toBeVisible();
  await server.ask("/api/v1/contests/cup/start", {});
  const jury = await visitor();
  await blockWebSockets(jury);
  await jury.goto(`${server.url}/contests/cup/jury`);
  await signIn(jury, "judge");

  await write(page, WRONG);
  await expect(page.getByRole("timer")).toContainText(/04:5\d/);
  await button(page, "Run samples").click();
  await expect(named(page, "Runs")).toContainText("Goodbye");
  await button(page, "Submit").click();
  await expect(named(page, "Notifications")).toHaveText("A: ✗ Wrong answer");
  await page.reload();
  await expect(named(page, "Last submission")).toContainText("Wrong answer");
  await expect(jury.getByRole("row", { name: "Otters" })).toContainText("Wrong answer");

  await tab(jury, "Balloons");
  await tab(page, "Scoreboard");
  await expect(cell(page, "Otters")).toContainText("1 try");
  await server.submit("herons", RIGHT);
  await server.ask("/api/v1/contests/cup/announcements", { text: "Lunch" });
  await expect(named(page, "Notifications")).toHaveText("Announcement: Lunch");
  await expect(cell(page, "Herons")).toContainText("★");
  await expect(page.locator(".summary .cell").first()).toContainText("1/2");
  await expect(jury.getByRole("main")).toContainText("Herons");

  await server.kill();
  await expect(page).toHaveTitle(/^Offline/);
  await server.start();
  await expect(page).not.toHaveTitle(/^Offline/);
  unblock();
  await page.route("**/scoreboard?*", (route) => route.abort());
  await server.submit("newts", RIGHT);
  await expect(cell(page, "Newts")).toHaveClass(/good/);
});

for (const isBlocked of [false, true])
  test(`a page says that its session has expired, ${isBlocked ? "without" : "with"} WebSockets`, async ({
    page,
    server,
  }) => {
    server.contest({ window: "1:00:00" });
    await server.start();
    server.close();
    await server.ask("/api/v1/contests/cup/teams/otters", { startedAt: new Date().toISOString() }, "PATCH");
    if (isBlocked) await blockWebSockets(page);
    await page.goto(`${server.url}/contests/cup/problems/A`);
    await signIn(page, "otters");
    await write(page, "half done");
    server.command("admin", "password", "otters", "--password-file", "password");
    await expect(page.getByRole("alert")).toContainText("Your session has expired");
    await expect(page.locator("h1")).toHaveText("Sign in again to see this page");
    if (isBlocked) await look(page, "expired", { isBrief: true });
    await link(page, "Sign in again").click();
    await named(page, "Name").fill("otters");
    await named(page, "Password").fill(PASSWORD);
    await page.keyboard.press("Enter");
    await expect(named(page, "Source")).toHaveText("half done");
  });
