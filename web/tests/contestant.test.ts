import type { Locator } from "@playwright/test";
import { button, cell, expect, link, look, named, pasted, problemLink, signIn, signOut, test, write } from "./fixtures";
import { PASSWORD, RIGHT, WRONG } from "./server";

test("a newcomer sees the demo move, chooses a team, and gets a verdict", async ({ page, server }) => {
  server.contest({ id: "later", name: "Spring Open", start_time: "now+30:00:00" });
  server.contest({ id: "earlier", name: "Autumn Qualifier", start_time: "now-90:00:00" });
  await server.start();
  await page.goto(server.url);
  await expect(named(page, "Practice")).toBeVisible();
  await look(page, "home");
  await link(page, "Winter Cup").click();
  await page.getByLabel("Play as").selectOption("otters");
  expect(server.command("demo", "--contest", "cup", "--every", "200ms")).toContain("nothing left");
  await expect(page.locator(".board .first").first()).toBeVisible();
  await problemLink(page, "A").click();
  await write(page, RIGHT);
  await button(page, "Submit").click();
  await expect(named(page, "Last submission")).toContainText("Accepted");
  await expect(page).toHaveTitle(/Accepted/);
  await link(page, "Scoreboard").click();
  await expect(page.locator("tbody .own .solved")).toHaveText("1");
  await look(page, "scoreboard");
});

test("the whole path of a contestant by keyboard", async ({ page, server }) => {
  const { keyboard } = page;
  async function reach(target: Locator, key = "Enter") {
    for (let tabs = 0; !(await target.evaluate((it) => it === document.activeElement)); tabs++) {
      expect(tabs).toBeLessThan(90);
      await keyboard.press("Escape");
      await keyboard.press("Tab");
    }
    await keyboard.press(key);
  }
  await server.start();
  server.close();
  await page.goto(server.url);
  await reach(link(page, "Sign in"));
  await expect(named(page, "Name")).toBeFocused();
  await keyboard.type("otters");
  await keyboard.press("Tab");
  await keyboard.type(`${PASSWORD}\n`);
  await reach(link(page, "Winter Cup"));
  await reach(problemLink(page, "A"));
  await reach(named(page, "Source"), "End");
  await keyboard.type(WRONG);
  await keyboard.press("Control+Enter");
  await expect(named(page, "Runs")).toContainText(/Wrong answer.*0 of 2 samples passed/s);
  await keyboard.press("Control+Shift+Enter");
  await expect(named(page, "Last submission")).toContainText("Wrong answer");
  await keyboard.press("Control+a");
  await keyboard.type(RIGHT);
  await reach(button(page, "Submit"));
  await expect(named(page, "Last submission")).toContainText("Accepted");
  await look(page, "problem");
  await reach(link(page, "Submissions"));
  await reach(page.getByRole("row", { name: "Wrong answer" }).getByRole("link"));
  await expect(named(page, "Submission")).toContainText(WRONG);
  await look(page, "submissions");
  await reach(link(page, "Scoreboard"));
  await expect(cell(page, "Otters")).toContainText("2 tries");
  await reach(button(page, "Sign out"));
  await expect(link(page, "Sign in")).toBeVisible();
});

test("the editor takes files, marks errors, keeps drafts, and knows Vim", async ({ page, server }) => {
  await server.start();
  await page.goto(`${server.url}/problems/hello`);
  await expect(named(page, "Language")).toContainText("Python");
  const buffer = Buffer.from("\ufeffint main() {\r\n  return absent;\r\n}\r\n", "utf16le");
  await page.locator("input[type=file]").setInputFiles({ name: "a.c", mimeType: "text/plain", buffer });
  await expect(named(page, "Language")).toHaveValue("c");
  await button(page, "Submit").click();
  const marked = page.locator(".cm-line:has(.cm-lintRange-error)");
  await expect(marked).toHaveText("return absent;");
  await look(page, "practice");
  await page.reload();
  await expect(named(page, "Source")).toContainText("absent");
  await named(page, "Language").selectOption("python3");
  await write(page, "print(input() * 2)\n1 / 0");
  await page.getByLabel("Custom input").check();
  await named(page, "Input").fill("ab");
  await button(page, "Run").click();
  await expect(named(page, "Output")).toContainText("abab");
  await expect(marked).toHaveText("1 / 0");
  await named(page, "Keys").selectOption("Vim");
  await page.locator(".cm-vimMode").waitFor();
  await named(page, "Source").pressSequentially("ggdd");
  await expect(named(page, "Source")).toHaveText("1 / 0");
  await named(page, "Sample output 1").getByRole("button").click();
  expect(await pasted(page)).toMatch(/^Hello, .*!\n$/);
});

test("a team is notified of its own verdicts on request, and sees nothing of another", async ({ page, server }) => {
  const [frames, notified]: [unknown[], string[]] = [[], []];
  page.on("websocket", (socket) => socket.on("framereceived", ({ payload }) => frames.push(payload)));
  await page.exposeFunction("notified", (text: string) => notified.push(text));
  await page.addInitScript(
    "Notification = class extends Notification { constructor(text) { super(text); notified(text); } }",
  );
  // Notifications need a secure context.
  server.host = "localhost";
  await server.start();
  server.close();
  await page.goto(`${server.url}/contests/cup/submissions`);
  await signIn(page, "otters");
  await expect(page.getByText("No submissions yet")).toBeVisible();
  await expect(page.getByLabel("Sound")).not.toBeChecked();
  const theirs = await server.submit("herons", `${RIGHT} # of herons`);
  await server.submit("otters", WRONG);
  await expect(named(page, "Notifications")).toContainText("A: ✗ Wrong answer");
  await page.getByLabel("Notify me").check();
  await server.submit("otters", RIGHT);
  await expect.poll(() => notified).toEqual(["A: ✓ Accepted"]);
  await expect(page.locator("tbody tr")).toHaveCount(2);
  expect(frames.join()).not.toContain(theirs);
  await page.goto(`${server.url}/contests/cup/submissions?id=${theirs}`);
  await expect(named(page, "Submission")).toHaveText(/^Otters may not read the sources of others\s*$/);
  await page.goto(`${server.url}/contests/cup/jury`);
  await expect(page.locator("h1")).toHaveText("This page is for the jury");
  await problemLink(page, "A").click();
  await write(page, "a draft");
  await signOut(page);
  await signIn(page, "herons");
  await page.goto(`${server.url}/contests/cup/problems/A`);
  await expect(named(page, "Source")).toContainText("Type a program");
});

test("a verdict comes although the server is killed while it judges", async ({ page, server }) => {
  await server.start();
  await page.goto(`${server.url}/contests/cup/problems/A`);
  await page.getByLabel("Play as").selectOption("otters");
  await write(page, `import time; time.sleep(0.3); ${RIGHT}`);
  await button(page, "Submit").click();
  await expect(named(page, "Last submission")).toContainText("Judging");
  await server.kill();
  await expect(page).toHaveTitle(/^Offline/);
  await server.start();
  await expect(named(page, "Notifications")).toHaveText("A: ✓ Accepted");
  await expect(named(page, "Last submission")).toContainText(/(\d+) of \1 testcases/);
});

test("the problem page fills the window, and the feedback level is shown honestly", async ({ page, server }) => {
  server.contest({ feedback: "testcase", languages: ["c"] });
  server.problem("hello");
  await server.start();
  server.close();
  await page.setViewportSize({ width: 1440, height: 900 });
  await page.goto(`${server.url}/contests/cup/problems/A`);
  await signIn(page, "otters");
  await expect(named(page, "Language").locator("option")).toHaveText(["C"]);
  const editor = async () => (await page.locator(".cm-editor").boundingBox()) ?? { width: 0, height: 0 };
  const before = await editor();
  expect(before.height).toBeGreaterThan(25 * 21);
  await named(page, "Width of the statement").press("ArrowLeft");
  expect((await editor()).width).toBeGreaterThan(before.width + 50);

  await write(page, 'int puts(const char *); int main() { puts("Hello, Ada!"); }');
  await button(page, "Submit").click();
  const last = named(page, "Last submission");
  await expect(last).toContainText("2 of 2 testcases passed");
  await last.getByRole("button", { name: "Testcase 2" }).click();
  await expect(last).toContainText("does not show the time and memory");
  await expect(last).not.toContainText("0 ms");
  await last.getByRole("button", { name: "Sample 1" }).click();
  await expect(last).toContainText("exit code 0");
  expect(await page.evaluate(() => document.documentElement.scrollHeight)).toBe(900);
  expect((await editor()).height).toBeGreaterThan(17 * 21);
  await expect(problemLink(page, "A")).toHaveAttribute("title", /Solved/);
  await server.ask("/api/v1/contests/cup", { feedback: "verdict" }, "PATCH");
  await page.reload();
  await expect(last).toContainText("1 of 1 samples passed");
  await expect(last.getByRole("button", { name: /^(Sample|Testcase)/ })).toHaveCount(1);
});

test("practice problems are sorted by title, searched and marked as solved", async ({ page, server }) => {
  server.removeContest();
  for (const [id, name] of Object.entries({ a: "Zebra", b: "apple", c: "Éclair" })) server.problem(id, name);
  await server.start();
  await page.goto(server.url);
  const rows = named(page, "Practice").locator("tbody tr");
  await expect(rows).toHaveText([/apple/, /Éclair/, /Zebra/]);
  await link(page, "Zebra").click();
  await write(page, RIGHT);
  await button(page, "Submit").click();
  await expect(named(page, "Last submission")).toContainText("Accepted");
  await link(page, "Contests").click();
  await expect(rows.filter({ hasText: "Solved" })).toHaveText([/Zebra/]);
  await named(page, "Search practice problems").fill("app");
  await expect(rows).toHaveText([/apple/]);
});
