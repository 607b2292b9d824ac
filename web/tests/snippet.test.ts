import { button, expect, look, named, pasted, test, write } from "./fixtures";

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
