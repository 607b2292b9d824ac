import type { Page } from "@playwright/test";
import { button, expect, link, named, read, signIn, signOut, test, write } from "./fixtures";

const source = (page: Page) => named(page, "Source");
const storage = (page: Page) => page.evaluate(() => JSON.stringify([localStorage, sessionStorage, location.href]));

test("two tabs agree on a draft, and each language has its own", async ({ page, server, context }) => {
  await server.start();
  server.close();
  await page.goto(`${server.url}/contests/cup/problems/A`);
  await signIn(page, "otters");
  await write(page, "old");
  const other = await context.newPage();
  await other.goto(page.url());
  await expect(source(other)).toHaveText("old");
  await write(page, "newer");
  await source(page).pressSequentially(" and longer");
  await expect(source(other)).toHaveText("newer and longer");
  await source(other).press("End");
  await source(other).press("!");
  await page.reload();
  await expect(source(page)).toHaveText("newer and longer!");

  await named(page, "Language").selectOption("c");
  await write(page, "int main;");
  await expect(source(other)).toHaveText("int main;");
  await named(other, "Language").selectOption("python3");
  await source(other).press("Control+z");
  await expect(source(page)).toHaveText("newer and longer!");
  await page.reload();
  await named(page, "Language").selectOption("c");
  await expect(source(page)).toHaveText("int main;");

  await page.evaluate(() => {
    for (let [size, key] = [1 << 22, 0]; size;)
      try {
        localStorage.setItem(`${key++}`, "x".repeat(size));
      } catch {
        size >>= 1;
      }
  });
  await write(page, "more than the storage has room for");
  await expect(page.getByRole("alert")).toContainText("cannot save your program");
  await expect(source(page)).toHaveText("more than the storage has room for");
});

test("the next person at a computer cannot read a draft, and its author gets it back", async ({
  page,
  server,
  context,
}) => {
  await server.start();
  server.close();
  const open = (label: string, tab = page) => tab.goto(`${server.url}/contests/cup/problems/${label}`);
  const key = async () => (await read(page, "/api/v1/whoami")).draftKey;
  await open("A");
  await page.evaluate(() => {
    localStorage.setItem("gavel:operator/otters:problem/coins:source", '"secret of 0.3.0"');
    localStorage.setItem("gavel:operator/otters:problem/coins:language", '"c"');
    localStorage.setItem("gavel:operator/otters:problem/coins:input", '"secret input"');
  });
  await signIn(page, "otters");
  await write(page, "secret idea");
  const [other, ownKey] = [await context.newPage(), await key()];
  await open("A", other);
  await expect(source(other)).toHaveText("secret idea");
  await link(page, "Run").click();
  await expect(source(page)).toContainText("Type a program");
  await write(page, "print('secret')");
  await button(page, "Run").click();
  await expect(named(page, "Output")).toContainText("secret");
  await expect(page).toHaveURL(/run$/);

  await signOut(page);
  await expect(link(other, "Sign in")).toBeVisible();
  await expect(source(other)).toHaveCount(0);
  await page.goBack();
  await expect(source(page)).toContainText("Type a program");
  expect(await storage(page)).not.toMatch(new RegExp(`secret|${ownKey}`));
  expect(await key()).toBeUndefined();
  await signIn(page, "herons");
  expect(await key()).not.toBe(ownKey);
  await signOut(page);

  server.write("password", "a new password");
  server.command("admin", "password", "otters", "--password-file", "password");
  await server.kill();
  await server.start();
  await open("A");
  await signIn(page, "otters", "a new password");
  await expect(source(page)).toHaveText("secret idea");
  await open("B");
  await expect(source(page)).toHaveText("secret of 0.3.0");
  await expect(named(page, "Language")).toHaveValue("c");
  await page.getByLabel("Custom input").check();
  await expect(named(page, "Input")).toHaveValue("secret input");
});
