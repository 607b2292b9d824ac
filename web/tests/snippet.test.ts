import { button, expect, look, named, test, write } from "./fixtures";

test("a snippet runs, and its address brings it to somebody else", async ({ page, server, browser }) => {
  await server.start();
  await page.goto(`${server.url}/run`);
  await write(page, "# Backwards\nfor word in input().split():\n    print(word[::-1], '🎈')");
  await named(page, "Input").fill("gavel stressed");
  await page.keyboard.press("Control+Enter");
  await expect(named(page, "Output")).toContainText("desserts 🎈");
  await look(page, "run");
  await button(page, "Share").click();
  const other = await browser.newPage();
  const shared = await page.evaluate(() => navigator.clipboard.readText());
  await other.goto(shared);
  await button(other, "Run").click();
  await expect(named(other, "Output")).toContainText("desserts 🎈");
  await other.goto(shared.slice(0, -9));
  await expect(other.getByRole("alert")).toContainText("damaged");
  await other.close();
});
