/** Pupils share a computer. */
import type { Page } from "@playwright/test";
import { answerChallenge, withBasicChallenge } from "./basic";
import { button, expect, link, look, named, read, signIn, signOut, test, trySignIn, write } from "./fixtures";
import { PASSWORD, RIGHT, type Server } from "./server";

const PROBLEM = "/contests/cup/problems/A";

/** Collects the responses that would open the browser's own login box. */
function basicChallenges(page: Page) {
  const urls: string[] = [];
  page.on("response", (response) => {
    if (/basic/i.test(response.headers()["www-authenticate"] ?? "")) urls.push(response.url());
  });
  return urls;
}

async function solve(page: Page) {
  await named(page, "Language").selectOption("python3");
  await write(page, RIGHT);
  await button(page, "Submit").click();
  await expect(named(page, "Notifications")).toContainText("Accepted");
}

async function submitters(server: Server) {
  const { submissions } = await server.ask<{ submissions: { user: string }[] }>("/api/v1/submissions");
  return submissions.map(({ user }) => user);
}

/** Otters mistype, sign in, write a draft and sign out. Herons then solve the problem. */
async function takeTurns(page: Page, server: Server) {
  const challenges = basicChallenges(page);
  await page.goto(server.url + PROBLEM);
  await trySignIn(page, "otters", "correct hrose");
  await expect(page.getByRole("alert")).toContainText("The name or the password is wrong");
  await named(page, "Password").fill(PASSWORD);
  await page.keyboard.press("Enter");
  await expect(page.getByTitle("Your account, otters")).toBeVisible();
  await write(page, "an idea of the otters");
  await signOut(page);
  await expect(link(page, "Sign in")).toBeVisible();

  await page.goto(server.url + PROBLEM);
  await signIn(page, "herons");
  await expect(page.getByTitle("Your account, herons")).toBeVisible();
  await expect(named(page, "Source")).toContainText("Type a program");
  await solve(page);
  expect(await submitters(server)).toEqual(["herons"]);
  expect(challenges).toEqual([]);
}

for (const site of ["plain HTTP", "localhost", "HTTPS"] as const) {
  test(`one person mistypes, signs in and out, and the next is herself: ${site}`, async ({ page, server }) => {
    if (site === "localhost") server.host = "localhost";
    if (site === "HTTPS") server.useTls();
    server.close();
    await server.start();
    await takeTurns(page, server);
    expect(await page.evaluate(() => isSecureContext)).toBe(site !== "plain HTTP");
  });
}

test("Basic credentials that the browser remembers sign nobody in", async ({ page, server }) => {
  server.close();
  await withBasicChallenge(server, async () => {
    await page.goto(server.url);
    await page.evaluate(answerChallenge, { name: "otters", password: PASSWORD });
  });
  await server.start();
  await page.goto(server.url);
  expect(await read(page, "/api/v1/whoami")).toMatchObject({ user: "otters" });
  await takeTurns(page, server);
  // Like a download link, this request has only the headers that the browser adds.
  expect(await read(page, "/api/v1/whoami")).toMatchObject({ user: "herons" });
});

test("submitting after the session has ended opens no login box", async ({ page, server }) => {
  const challenges = basicChallenges(page);
  server.close();
  await server.start();
  await page.goto(server.url + PROBLEM);
  await signIn(page, "otters");
  await write(page, RIGHT);
  await page.context().clearCookies();
  await button(page, "Submit").click();
  await expect(page.getByText("Your session has expired")).toBeVisible();
  expect(await read(page, "/api/v1/system")).toBe(401);
  expect(challenges).toEqual([]);
  expect(await submitters(server)).toEqual([]);
});

test("signing in or out says so if it has no effect", async ({ page, server }) => {
  server.close();
  await server.start();
  await page.goto(server.url);
  // A browser that blocks cookies gets a success, and keeps no session.
  await page.route("**/api/v1/session", (route) => route.fulfill({ json: { user: "otters", tenant: "operator" } }));
  await trySignIn(page, "otters", PASSWORD);
  await expect(page.getByRole("alert")).toContainText("did not keep the session");
  await page.unrouteAll();
  await page.goto(server.url);
  await signIn(page, "otters");

  await page.route("**/api/v1/session", (route) => route.fulfill({ json: {} }));
  await button(page, "Sign out").click();
  await expect(page.getByRole("alert")).toContainText("You are still signed in as otters");
  await page.unrouteAll();
  await server.kill();
  await button(page, "Sign out").click();
  await expect(page.getByRole("alert")).toContainText("You may still be signed in");
  await server.start();
  await signOut(page);
  await expect(link(page, "Sign in")).toBeVisible();
});

test("the home page of a new server says how to create the first account", async ({ page, server }) => {
  server.host = "localhost";
  server.removeContest();
  await server.start();
  await page.goto(server.url);
  await expect(named(page, "First account")).toContainText("gavel admin init --data");
  await look(page, "first-account", { isBrief: true });
  server.init();
  await page.reload();
  await signIn(page, "admin");
  await expect(page.locator("h1")).toHaveText("Contests");
  await expect(named(page, "First account")).toHaveCount(0);
});
