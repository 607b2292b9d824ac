import type { Page } from "@playwright/test";
import { button, expect, link, look, named, pasted, signIn, signOut, test, write } from "./fixtures";

test("a snippet runs, and its address brings it to somebody else", async ({ page, server, browser }) => {
  await server.start();
  await page.goto(`${server.url}/run`);
  await write(page, "# Backwards\nfor word in input().split():\n    print(word[::-1], '🎈')");
  await named(page, "Input").fill("gavel stressed");
  await page.keyboard.press("Control+Enter");
  await expect(named(page, "Output")).toContainText("desserts 🎈");
  await look(page, "run");
  await button(page, "Share").click();
  await expect(named(page, "Notifications")).toContainText("Link copied");
  const shared = await pasted(page);
  const other = await browser.newPage();
  await other.goto(shared);
  await button(other, "Run").click();
  await expect(named(other, "Output")).toContainText("desserts 🎈");
  await other.goto(shared.slice(0, -9));
  await expect(other.getByRole("alert")).toContainText("damaged");
  await other.close();
  await write(page, "import os\nprint('before the end')\nos.abort()");
  await button(page, "Run").click();
  await expect(named(page, "Output")).toContainText("before the end");
});

const source = (page: Page) => named(page, "Source");
const traces = (page: Page) => page.evaluate(() => JSON.stringify([localStorage, sessionStorage, location.href]));

test("a link only fills the editor, and leaves nothing for the next person", async ({ page, server, visitor }) => {
  await server.start();
  server.close();
  await page.goto(`${server.url}/run`);
  await signIn(page, "otters");
  await write(page, "print('shared')");
  await button(page, "Share").click();
  await expect(named(page, "Notifications")).toContainText("Link copied");
  const shared = await pasted(page);
  await write(page, "print('secret')");
  await named(page, "Input").fill("secret input");
  await page.reload();
  await expect(source(page)).toHaveText("print('secret')");

  // Neither a second link nor a reload loses the user's own program.
  await page.goto(shared);
  await expect(source(page)).toHaveText("print('shared')");
  await look(page, "run-link", { isBrief: true });
  await page.goto(shared.slice(0, -9));
  await expect(page.getByRole("alert")).toContainText("damaged");
  await expect(source(page)).toContainText("Type a program");
  await page.reload();
  await button(page, "Bring it back").click();
  await expect(source(page)).toHaveText("print('secret')");
  await expect(named(page, "Input")).toHaveValue("secret input");
  await expect(button(page, "Bring it back")).toBeHidden();

  await signOut(page);
  for (let count = 0; count < 2; count++) {
    await page.goBack();
    await expect(source(page)).toContainText("Type a program");
    await expect(page).toHaveURL(/run$/);
    expect(await traces(page)).not.toContain("secret");
  }

  const guest = await visitor();
  await guest.goto(shared);
  await write(guest, "print('edited')");
  await guest.reload();
  await expect(source(guest)).toHaveText("print('edited')");
  await expect(link(guest, "Sign in to run it")).toHaveAttribute("href", "/sign-in?next=%2Frun");
  await signIn(guest, "herons");
  await expect(source(guest)).toHaveText("print('edited')");
  expect(await traces(guest)).not.toContain("edited");
  await guest.goto(shared);
  await expect(source(guest)).toHaveText("print('shared')");
  await named(guest, "Input").fill("x".repeat(70_000));
  await button(guest, "Share").click();
  await expect(guest.getByRole("alert")).toContainText("64 KiB");
});

const UNIT_TESTS = `def test_draws():
    with open("disc.svg", "w") as picture:
        picture.write('<svg xmlns="http://www.w3.org/2000/svg" width="120" height="80">'
                      '<circle cx="60" cy="40" r="30" fill="teal"/></svg>')

def test_sum():
    assert 1 + 1 == 3, "<b>not three</b>"`;

test("unit tests and pictures are shown", async ({ page, server }) => {
  server.settings.push("languages.only=python3,pytest");
  await server.start();
  await page.goto(`${server.url}/run`);
  await write(page, UNIT_TESTS);
  await named(page, "Language").selectOption("pytest");
  await button(page, "Run").click();
  const tests = named(page, "Tests").getByRole("listitem");
  await expect(tests).toHaveText([/failed\s+test_sum.*<b>not three/s, /passed\s+test_draws/]);
  await expect(page.getByAltText("Picture disc.svg")).toHaveJSProperty("naturalWidth", 120);
  const [download] = await Promise.all([page.waitForEvent("download"), named(page, "Files").getByRole("link").click()]);
  expect(download.suggestedFilename()).toBe("disc.svg");
  await look(page, "run-tests");
});

test("typed input ends with one line break, unless it is empty", async ({ page, server }) => {
  await server.start();
  await page.goto(`${server.url}/run`);
  await write(page, "print(repr(open(0).read()))");
  for (const [typed, received] of Object.entries({ "a\nb": "'a\\nb\\n'", "c\n": "'c\\n'", "": "''" })) {
    await named(page, "Input").fill(typed);
    await button(page, "Run").click();
    await expect(named(page, "Output")).toContainText(received);
  }
});
