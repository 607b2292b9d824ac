import { gzipSync } from "node:zlib";
import { cell, expect, link, look, named, signIn, test } from "./fixtures";
import { RIGHT, WRONG } from "./server";

test("the board moves without a reload, also after a restart and a silence", async ({ page, server }) => {
  const [scripts, documents]: [Promise<Buffer>[], string[]] = [[], []];
  page.on("response", (response) => response.url().endsWith(".js") && scripts.push(response.body()));
  page.on("load", () => documents.push(page.url()));
  await server.start();
  server.close();
  const response = await page.goto(`${server.url}/contests/cup`);
  expect(response?.headers()["content-security-policy"]).toMatch(/^default-src 'none'(?!.*(unsafe|http|\*))/);
  const teams = page.locator("tbody .team bdi");
  await expect(teams.first()).toHaveText("Badgers");
  expect((await Promise.all(scripts)).reduce((sum, one) => sum + gzipSync(one).length, 0)).toBeLessThan(100_000);
  await server.submit("otters", RIGHT);
  await expect(cell(page, "Otters")).toHaveClass(/first lit/);
  await page.keyboard.type("/kessel");
  await expect(teams).toHaveText(["Otters", "Badgers", "Newts"]);

  await server.kill();
  await expect(named(page, "Notifications")).toContainText("Connection lost");
  await server.start();
  await server.submit("newts", WRONG);
  await server.submit("newts", RIGHT);
  await expect(teams).toHaveText(["Otters", "Newts", "Badgers"]);
  await expect(named(page, "Notifications")).toBeEmpty();

  // Simulates a suspended laptop: the connection goes silent without being closed.
  server.signal("SIGSTOP");
  await expect(named(page, "Notifications")).toContainText("Connection lost");
  server.signal("SIGCONT");
  await server.submit("badgers", WRONG);
  await expect(cell(page, "Badgers")).toHaveText(/✗\s*1 try/);
  await named(page, "Search teams").clear();
  await link(page, "Projector").click();
  await look(page, "projector");
  expect(documents).toHaveLength(1);
});

test("a freeze hides from all but the jury", async ({ page, server }) => {
  server.contest({ scoreboard_freeze_duration: "4:30:00" });
  await server.start();
  server.close();
  await page.goto(`${server.url}/contests/cup`);
  await expect(page.getByText("frozen since")).toBeVisible();
  const id = await server.submit("otters", RIGHT);
  await expect.poll(() => server.ask(`/api/v1/submissions/${id}`)).toMatchObject({ verdict: "AC" });
  await look(page, "frozen");
  await expect(cell(page, "Otters")).toContainText("0 + 1 tries");
  await expect(page.getByRole("checkbox")).toHaveCount(0);
  await signIn(page, "judge");
  await page.getByLabel("Show unfrozen results").check();
  await expect(cell(page, "Otters")).toContainText("★");
});
