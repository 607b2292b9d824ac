/**
 * Pupils share a computer with Firefox. Puppeteer drives it, because Playwright needs its own build
 * or a newer version than the distributions have.
 */
import { test as base, expect } from "@playwright/test";
import puppeteer, { type Page } from "puppeteer-core";
import { answerChallenge, withBasicChallenge } from "./basic";
import { freePort, HOST, PASSWORD, RIGHT, Server } from "./server";

const test = base.extend<{ server: Server; firefox: Page }>({
  server: async ({}, use) => {
    const server = new Server(await freePort());
    server.close();
    await use(server);
    await server.remove();
  },
  firefox: async ({}, use) => {
    const browser = await puppeteer.launch({
      browser: "firefox",
      executablePath: process.env.FIREFOX ?? "/usr/bin/firefox-esr",
      extraPrefsFirefox: { "network.dns.localDomains": HOST, "network.proxy.type": 0 },
      defaultViewport: { width: 1280, height: 800 },
      timeout: 100_000,
    });
    const page = await browser.newPage();
    const faults: string[] = [];
    page.on("pageerror", (error) => {
      // Firefox also reports a WebSocket that ends with its page or its server.
      if (!String(error).includes(`ws://${HOST}`)) faults.push(String(error));
    });
    await page.evaluateOnNewDocument(() => {
      window.WebSocket = class extends WebSocket {
        constructor(url: string | URL) {
          super(url);
          this.addEventListener("message", () => (document.body.dataset.live = "yes"));
        }
      };
    });
    page.on("response", (response) => {
      const isChallenge = /basic/i.test(response.headers()["www-authenticate"] ?? "");
      if (isChallenge && response.url().includes("/api/")) faults.push(`a Basic challenge for ${response.url()}`);
    });
    await use(page);
    await browser.close();
    expect(faults).toEqual([]);
  },
});

const SOURCE = '[aria-label="Source"]';
const press = (page: Page, text: string) => page.locator(`::-p-xpath(//button[normalize-space()="${text}"])`).click();
const sees = (page: Page, text: string) => page.locator(`::-p-text(${text})`).wait();
const whoami = (page: Page) => page.evaluate(async () => (await (await fetch("/api/v1/whoami")).json()).user);

async function trySignIn(page: Page, name: string, password: string) {
  await page.locator('[autocomplete="username"]').fill(name);
  await page.locator('[type="password"]').fill(password);
  await press(page, "Sign in");
}

async function signIn(page: Page, name: string) {
  await Promise.all([page.waitForNavigation(), trySignIn(page, name, PASSWORD)]);
  await page.locator(`[title="Your account, ${name}"]`).wait();
}

for (const remembersBasic of [false, true]) {
  const title = "one person mistypes, signs in and out, and the next solves a problem";
  test(remembersBasic ? `${title}, although Basic is remembered` : title, async ({ firefox: page, server }) => {
    if (remembersBasic) {
      await withBasicChallenge(server, async () => {
        await page.goto(server.url);
        await page.evaluate(answerChallenge, { name: "otters", password: PASSWORD });
      });
    }
    await server.start();
    const form = `${server.url}/sign-in?next=/contests/cup/problems/A`;
    await page.goto(form);
    expect(await page.evaluate(() => isSecureContext)).toBe(false);
    expect(await whoami(page)).toBe(remembersBasic ? "otters" : null);
    await trySignIn(page, "otters", "correct hrose");
    await sees(page, "The name or the password is wrong");
    await signIn(page, "otters");
    await page.locator(SOURCE).click();
    await page.keyboard.type("an idea");
    await Promise.all([page.waitForNavigation(), press(page, "Sign out")]);
    await page.locator('header a[href^="/sign-in"]::-p-text(Sign in)').wait();

    await page.goto(form);
    await signIn(page, "herons");
    expect(await whoami(page)).toBe("herons");
    await sees(page, "Type a program");
    await page.locator('[aria-label="Language"]').fill("python3");
    await page.locator(SOURCE).click();
    await page.keyboard.type(RIGHT);
    await press(page, "Submit");
    await sees(page, "Accepted");
    // Without a WebSocket, the page would poll and look the same.
    await page.locator("body[data-live]").wait();
    expect(await server.ask("/api/v1/submissions")).toMatchObject({ submissions: [{ user: "herons", verdict: "AC" }] });

    // Over plain HTTP, copying cannot use the Clipboard API.
    await page.locator('[aria-label="Sample output 1"] button').click();
    await page.locator(SOURCE).click();
    await page.keyboard.down("Control");
    await page.keyboard.press("a");
    await page.keyboard.press("v");
    await page.keyboard.up("Control");
    await expect.poll(() => page.$eval(SOURCE, (source) => source.textContent)).toMatch(/^Hello, .*!$/);
  });
}
