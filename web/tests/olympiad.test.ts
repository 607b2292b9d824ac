import type { Page } from "@playwright/test";
import { button, expect, link, look, manage, named, problemLink, row, signIn, tab, test, write } from "./fixtures";
import { RIGHT, WRONG } from "./server";

async function submit(page: Page, source: string, verdict: string) {
  await problemLink(page, "A").click();
  await write(page, source);
  await button(page, "Submit").click();
  await expect(named(page, "Last submission")).toContainText(verdict);
}

test("an olympiad with a hidden scoreboard and two start times", async ({ server, visitor }) => {
  test.slow();
  server.contest({ name: "Winter Olympiad", scoring: "ioi", virtual_participation: true });
  await server.start();
  server.close();
  async function arrive(name: string) {
    const page = await visitor();
    await page.goto(`${server.url}/contests/cup/overview`);
    await signIn(page, name);
    return page;
  }
  const change = (path: string, body: object) => server.ask(`/api/v1/contests/cup${path}`, body, "PATCH");
  const admin = await arrive("admin");
  await manage(admin, "Settings");
  await named(admin, "Who sees the scoreboard").selectOption("staff");
  await named(admin, "Time for each team").fill("50m");
  await named(admin, "Tries for each problem").fill("1");
  await button(admin, "Save").click();
  await expect(admin.getByRole("timer")).toContainText("Closes in");
  await manage(admin, "Teams");
  await button(admin, "Edit Herons").click();
  await named(admin, "Extra time").fill("40m");
  await button(admin, "Save").click();
  await expect(admin.getByRole("dialog")).toBeHidden();

  // Otters were given a start half an hour ago.
  await change("/teams/otters", { startedAt: new Date(Date.now() - 30 * 60_000).toISOString() });
  const otters = await arrive("otters");
  await expect(otters.getByRole("timer")).toContainText(/Your time left 00:1\d/);
  await submit(otters, WRONG, "Wrong answer");
  await expect(named(otters, "Your solution")).toContainText("0 tries left");
  await server.ask("/api/v1/contests/cup/announcements", { text: "Names in A have no spaces." });

  const herons = await arrive("herons");
  await expect(named(herons, "Your clock")).toContainText("1h30m");
  await look(herons, "olympiad-waiting");
  await expect(link(herons, "Problem A")).toBeHidden();
  await expect(herons.getByRole("main")).not.toContainText("Names in A");
  await button(herons, "Start my clock").click();
  await expect(herons.getByRole("timer")).toContainText(/Your time left 01:2\d/);
  await expect(named(herons, "Announcements")).toContainText("Names in A");
  await submit(herons, RIGHT, "Accepted");
  await herons.goto(`${server.url}/contests/cup`);
  await expect(named(herons, "Problems")).toContainText("Your result: 100 points");
  await expect(herons.getByRole("main")).not.toContainText(/Otters|\d tried/);
  await expect(link(herons, "Scoreboard")).toBeHidden();
  await look(herons, "olympiad-running");

  await server.ask("/api/v1/contests/cup/end", {});
  await expect(otters.getByText("Your time is over")).toBeVisible();
  await expect(herons.getByRole("timer")).toContainText(/Your time left 00:3\d/);
  await server.ask("/api/v1/contests/cup/end", {});
  await expect(otters.getByText("You can go on as practice")).toBeVisible();
  await submit(otters, RIGHT, "Accepted");
  await tab(admin, "Jury");
  await tab(admin, "Late", "Jury");
  await button(admin, "Admit…").click();
  await named(admin, "Reason").fill("The network was down");
  await button(admin, "Admit").click();
  await expect(link(admin, "Admitted")).toBeVisible();
  await look(admin, "olympiad-late");

  await change("", { scoreboardVisibility: "everyone" });
  await tab(herons, "Scoreboard");
  await expect(row(herons, "Otters").first()).toContainText("100");
  server.command("admin", "user", "add", "vera", "--password-file", "password");
  const vera = await arrive("vera");
  await named(vera, "Name on the scoreboard").fill("Vera");
  await look(vera, "olympiad-virtual");
  await button(vera, "Start my clock").click();
  await expect(vera.getByRole("timer")).toContainText("Your time left");
  await submit(vera, RIGHT, "Accepted");
  await expect(row(herons, "Vera")).toContainText(/virtual.*100/s);
});

test("corrections are previewed, and a projector shows only what is public", async ({ server, visitor }) => {
  server.contest({ name: "Cup", scoring: "ioi", window: "50m" });
  await server.start();
  server.close();
  const [admin, otters, url] = [await visitor(), await visitor(), `${server.url}/contests/cup`];
  await otters.goto(url);
  await signIn(otters, "otters");
  await button(otters, "Start my clock").click();
  await submit(otters, RIGHT, "Accepted");
  await admin.goto(url);
  await signIn(admin, "admin");
  await manage(admin, "Teams");
  await button(admin, "Edit Otters").click();
  await named(admin, "Own start").fill("");
  await button(admin, "Save").click();
  const review = admin.getByRole("dialog", { name: "Review the changes" });
  await expect(review).toContainText(/Otters.*100 →\s+0.*Not started/s);
  await look(admin, "correction-preview", { isBrief: true });
  await button(admin, "Cancel").click();

  const { submissions } = await server.ask<{ submissions: [{ id: string }] }>("/api/v1/submissions?contest=cup");
  await admin.goto(`${url}/jury?id=${submissions[0].id}`);
  await admin.getByRole("button", { name: /^Override/ }).click();
  await named(admin, "Score").fill("40");
  await expect(named(admin, "Preview")).toContainText(/Otters.*100 →\s+40/s);

  async function expectOnlyClock(path: string) {
    await admin.goto(`${url}${path}?show`);
    await expect(admin).toHaveTitle(/Cup/);
    await admin.waitForLoadState("networkidle");
    await expect(admin.getByRole("main")).not.toContainText("Otters");
  }
  await expectOnlyClock("");
  await server.ask("/api/v1/contests/cup", { scoreboardVisibility: "staff" }, "PATCH");
  await admin.goto(`${url}/manage`);
  await button(admin, "End now").click();
  await button(admin, "Apply the changes").click();
  await button(admin, "Finalise").click();
  await expect(button(admin, "Reopen")).toBeVisible();
  await expectOnlyClock("/jury");
  await admin.goto(`${url}/manage`);
  await button(admin, "Publish results").click();
  await expect(button(admin, "Publish results")).toBeHidden();
  await admin.goto(`${url}?show`);
  await expect(row(admin, "Otters")).toContainText("100");
});
