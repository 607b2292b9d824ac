import type { Page } from "@playwright/test";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { button, expect, link, look, named, signIn, signOut, test, write } from "./fixtures";

const NAME = "Sum <img src=x id=made>";
const SUM = "print(sum(map(int, input().split())))";
const testcases = [{ input: "1 2\n", output: "3\n", sample: true }];

const field = (page: Page, name: string, group?: string) =>
  (group ? page.getByRole("group", { name: group }) : page).getByLabel(name, { exact: true }).filter({ visible: true });

test.beforeEach(({ page }) => void page.on("dialog", (dialog) => dialog.accept()));

test("a tenant's admin creates, edits, verifies and publishes a problem, and a user solves it", async ({
  page,
  server,
}) => {
  await server.start();
  server.close();
  server.addTenant();
  await page.goto(`${server.url}/problems/@new`);
  await signIn(page, "acme/ada");
  await field(page, "Id").fill("not an id");
  await field(page, "Name").fill(NAME);
  await field(page, "Statement (Markdown)").fill(`Print $a + b$. ${NAME}`);
  await field(page, "Input", "Testcase 1").fill("1 2\n");
  await field(page, "Expected output", "Testcase 1").fill("3\n");
  await field(page, "Input", "Testcase 2").fill("20 22\n");
  await field(page, "Expected output", "Testcase 2").fill("41\n");
  await button(page, "Add a solution").click();
  await field(page, "Language").selectOption("python3");
  await field(page, "Source").fill(SUM);
  await button(page, "Create problem").click();
  await expect(page.getByRole("alert")).toContainText("a problem id must be");
  await look(page, "new-problem");
  await field(page, "Id").fill("sum");
  await button(page, "Create problem").click();
  await expect(page.getByRole("heading", { level: 1 })).toHaveText(NAME);

  await link(page, "Verify").click();
  await button(page, "Start verification").click();
  await expect(named(page, "Verification")).toContainText("Verification failed: 0 of 1 solution as expected");
  await expect(page.getByRole("progressbar")).toHaveJSProperty("position", 1);
  await look(page, "verify");
  await link(page, "Testcases").click();
  await button(page, "Open secret/0001").click();
  await expect(field(page, "Input")).toHaveValue("20 22\n");
  await field(page, "Expected output").fill("42\n");
  await look(page, "testcases");
  await button(page, "Save testcase").click();
  await expect(named(page, "Testcase")).toHaveCount(0);
  await button(page, "Add a testcase").click();
  await field(page, "Input").fill("5 5\n");
  await field(page, "Expected output").fill("11\n");
  await button(page, "Save testcase").click();
  await button(page, "Delete secret/0002").click();
  await expect(page.getByRole("heading", { name: "2 testcases" })).toBeVisible();
  await link(page, "Verify").click();
  await button(page, "Start verification").click();
  await expect(named(page, "Verification")).toContainText("Verification passed");

  await link(page, "Preview").click();
  await expect(page.locator(".statement math")).toBeVisible();
  await expect(page.locator("img[src], #made")).toHaveCount(0);
  await link(page, "Publish").click();
  await expect(page.getByRole("radio", { name: "Private" })).toBeChecked();
  await page.getByRole("radio", { name: "Tenant" }).check();
  await button(page, "Save visibility").click();
  await expect(page.locator(".badge").first()).toHaveText("tenant");

  await signOut(page);
  await signIn(page, "acme/bob");
  await link(page, NAME).click();
  await write(page, SUM);
  await button(page, "Submit").click();
  await expect(named(page, "Last submission")).toContainText("2 of 2 testcases passed");
  await expect(link(page, "Edit")).toHaveCount(0);
});

test("a refused edit keeps the input, and a conflict loses neither change", async ({ page, server }) => {
  await server.start();
  const groups = [{ name: "small", points: 10 }];
  const secret = { input: "2 2\n", output: "4\n", group: "small" };
  await server.ask("/api/v1/problems", { id: "sum", groups, testcases: [...testcases, secret] });
  const definition = () => server.ask("/api/v1/problems/sum/definition");
  await page.goto(`${server.url}/problems/sum?edit`);
  await field(page, "Name").fill("Mine");
  await field(page, "Points").fill("30");
  await field(page, "Time limit (ms)").fill("99999999");
  await button(page, "Save settings").click();
  await expect(page.getByRole("alert")).toContainText("Time limit (ms) must be 1 to 86400000");
  await field(page, "Time limit (ms)").fill("1500");

  await link(page, "Testcases").click();
  await button(page, "Open secret/01-small/0001").click();
  await field(page, "Input").fill("1 3\n");
  await server.ask("/api/v1/problems/sum", { name: "Theirs", statement: "Add them." }, "PATCH");
  await server.ask("/api/v1/problems/sum/testcases", { input: "0 0\n", output: "0\n", sample: true });
  await button(page, "Save testcase").click();
  await button(page, "Load the latest version").click();
  await expect(page.getByRole("heading", { name: "3 testcases" })).toBeVisible();
  await button(page, "Save testcase").click();
  await expect
    .poll(() => server.ask("/api/v1/problems/sum/testcases/3"))
    .toMatchObject({ input: "1 3\n", output: "4\n" });

  await link(page, "Settings").click();
  await expect(field(page, "Statement (Markdown)")).toHaveValue("Add them.");
  await expect(named(page, "Their value: Name")).toContainText("Theirs");
  await look(page, "settings");
  await button(page, "Save settings").click();
  await expect
    .poll(definition)
    .toMatchObject({ name: "Mine", timeLimitMs: 1500, statement: "Add them.", groups: [{ points: 30 }] });
  await expect(page.getByText("There are unsaved changes")).toHaveCount(0);

  await field(page, "Comparison").selectOption("checker");
  await field(page, "Checker language").selectOption("python3");
  await field(page, "Checker source").fill(
    "import sys\nis_right = open(sys.argv[2]).read() == open(sys.argv[3]).read()\n" +
      'print("ok" if is_right else "wrong answer", file=sys.stderr)\nsys.exit(not is_right)',
  );
  page.removeAllListeners("dialog");
  const asked = page.waitForEvent("dialog").then((dialog) => dialog.dismiss());
  await link(page, "Problems").click();
  await asked;
  await button(page, "Save settings").click();
  await expect(page.getByText("The current checker is")).toBeVisible();
});

test("archives and JSON files are uploaded, found in the list, and deleted", async ({ page, server }) => {
  for (let index = 10; index < 62; index++) server.problem(`p${index}`);
  server.contest({ problems: [{ id: "p10" }] });
  await server.start();
  const upload = async (file: string) => {
    await page.getByLabel("Archive").filter({ visible: true }).setInputFiles(join(server.dir, file));
  };
  const zip = (name: string) => execFileSync("python3", ["-m", "zipfile", "-c", name, "plain"], { cwd: server.dir });
  server.write("plain/1.in", "1 2\n");
  server.write("plain/1.out", "3\n");
  server.write("plain/2.in", "2 2\n");
  zip("incomplete.zip");
  server.write("plain/2.out", "4\n");
  zip("sum.zip");

  await page.goto(server.url);
  await expect(named(page, "Practice").locator("tbody tr")).toHaveCount(50);
  await link(page, "All problems").click();
  await link(page, "Next page").click();
  await expect(page.locator("tbody tr")).toHaveText([/p60/, /p61/]);
  await named(page, "Search problems").fill("P33");
  await page.keyboard.press("Enter");
  await expect(page.locator("tbody tr")).toHaveText([/p33.*operator\s*public/s]);
  await look(page, "problems");

  await link(page, "New problem").click();
  await link(page, "Upload a file").click();
  await upload("incomplete.zip");
  await field(page, "Input file").fill("sum.in");
  await button(page, "Upload").click();
  await expect(page.getByRole("alert")).toContainText("2.in");
  await upload("sum.zip");
  await field(page, "Comparison").selectOption("lines");
  await button(page, "Upload").click();
  await expect(named(page, "Warnings")).toContainText("a plain folder has no time limit");
  await expect(named(page, "Import report")).toContainText("Format: plain, pass-fail");
  await expect(field(page, "Comparison")).toHaveValue("lines");
  await link(page, "Preview").click();
  await expect(page.getByText("Input file sum.in")).toBeVisible();
  await link(page, "Versions").click();
  await upload("sum.zip");
  await button(page, "Upload").click();
  await expect(page.getByText("Nothing changed")).toBeVisible();
  server.write("plain/2.in", "1 3\n");
  zip("changed.zip");
  await upload("changed.zip");
  await button(page, "Upload").click();
  const rows = named(page, "Versions").locator("tbody tr");
  await expect(rows).toHaveText([/in use/, /Download/]);
  await look(page, "versions");
  const [download] = await Promise.all([page.waitForEvent("download"), rows.last().getByRole("link").click()]);
  expect([download.suggestedFilename(), await download.failure()]).toEqual(["sum.zip", null]);
  await rows.first().getByRole("button").click();
  await expect(rows).toHaveText([/in use/]);
  await button(page, "Delete problem").click();
  await link(page, "New problem").click();
  await expect(server.ask("/api/v1/problems/sum")).rejects.toThrow("not_found");

  // JavaScript cannot represent these integers, so the file must reach the server unchanged.
  server.write(
    "next.json",
    `{"id": "next", "testcases": [{"args": [9007199254740993], "expected": 9007199254740994, "sample": true}],
      "function": {"name": "successor", "parameters": [{"name": "n", "type": "long"}], "returns": "long"}}`,
  );
  await link(page, "Upload a file").click();
  await upload("next.json");
  await button(page, "Upload").click();
  await link(page, "Preview").click();
  await expect(field(page, "Source")).toContainText("def successor");
  await expect(field(page, "Language").locator("option")).toHaveText([/Python/]);
  await write(page, "class Solution:\n    def successor(self, n): return n + 1");
  await button(page, "Submit").click();
  await expect(named(page, "Last submission")).toContainText("Accepted");
  await page.getByRole("button", { name: "Sample 1" }).click();
  await expect(named(page, "Returned value")).toContainText("9007199254740994");
});

test("a contest shows its tenant's problem to a viewer who has another one with that id", async ({ page, server }) => {
  server.contest({ tenant: "acme", public: true, problems: [{ id: "hello" }] });
  await server.start();
  server.close();
  server.addTenant();
  await server.ask("/api/v1/problems", { id: "acme~hello", name: "Acme's own", testcases });
  await page.goto(`${server.url}/contests/cup/problems/A`);
  await signIn(page, "admin");
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("A. Acme's own");
  const id = await server.submit("otters", SUM);
  await page.goto(`${server.url}/contests/cup/jury?id=${id}`);
  await expect(named(page, "Submission").getByRole("heading", { level: 2 })).toHaveText("Acme's own");
});

test("the tests of an uploaded problem are built with progress, and the job can be cancelled", async ({
  page,
  server,
}) => {
  await server.start();
  server.write("task/init.yml", "generator: gen.py\ntest_cases: [{generator_args: [1], points: 1}]\n");
  const upload = async (seconds: number) => {
    server.write("task/gen.py", `import sys, time\ntime.sleep(${seconds})\nprint(1)\nprint(1, file=sys.stderr)\n`);
    execFileSync("python3", ["-m", "zipfile", "-c", `task${seconds}.zip`, "task"], { cwd: server.dir });
    await page.getByLabel("Archive").setInputFiles(join(server.dir, `task${seconds}.zip`));
    await button(page, "Upload").click();
  };
  await page.goto(server.url);
  await link(page, "Problems").click();
  await link(page, "New problem").click();
  await link(page, "Upload a file").click();
  await upload(25);
  await expect(named(page, "Recent imports")).toContainText("0 of 1 tests");
  await button(page, "Cancel import").first().click();
  await expect(page.getByRole("alert")).toContainText("the import was cancelled");
  await upload(0);
  await expect(named(page, "Warnings")).toContainText("has no time limit");
});

test("a contest's new problems are private and return to it, and edits name the contest", async ({ page, server }) => {
  await server.start();
  server.close();
  await server.ask("/api/v1/contests", { id: "exam", name: NAME, startTime: "2099-01-09T09:00:00Z", duration: "5h" });
  server.write("second.json", JSON.stringify({ id: "second", testcases }));
  server.write("plain/1.in", "1 2\n");
  server.write("plain/1.out", "3\n");
  execFileSync("python3", ["-m", "zipfile", "-c", "third.zip", "plain"], { cwd: server.dir });
  await page.goto(`${server.url}/contests/exam/manage/problems`);
  await signIn(page, "admin");
  await link(page, "Upload a new problem").click();
  await expect(page.getByText("The problem will be added to")).toContainText(NAME);
  await look(page, "problem-for-contest");
  await link(page, "Fill in a form").click();
  await field(page, "Id").fill("first");
  await field(page, "Input", "Testcase 1").fill("1 2\n");
  await field(page, "Expected output", "Testcase 1").fill("3\n");
  await button(page, "Create problem").click();
  for (const name of ["second.json", "third.zip"]) {
    await link(page, "Upload a new problem").click();
    await page.getByLabel("Archive").setInputFiles(join(server.dir, name));
    await button(page, "Upload").click();
  }
  await expect(named(page, "Problems of this contest").locator("tbody tr")).toHaveText([/first/, /second/, /third/]);
  await expect(named(page, "Warnings")).toContainText("time limit");
  for (const id of ["first", "second", "third"])
    expect(await server.ask(`/api/v1/problems/${id}`)).toMatchObject({ visibility: "private" });

  await link(page, "first").click();
  await expect(named(page, "Affected contests")).toContainText(`${NAME} (upcoming)`);
  await link(page, "Versions").click();
  const [question] = await Promise.all([page.waitForEvent("dialog"), button(page, "Delete problem").click()]);
  expect(question.message()).toContain(`used by: ${NAME} (upcoming)`);
  await expect(page.getByRole("alert")).toContainText("used by the contest exam, and cannot be deleted before");
  await look(page, "problem-uses");
});

test("a design problem with a group is created in the form, and run on custom arguments", async ({ page, server }) => {
  await server.start();
  await page.goto(`${server.url}/problems/@new`);
  await field(page, "Id").fill("counter");
  await field(page, "A solution is").selectOption("class");
  await field(page, "Class name").fill("Counter");
  await field(page, "Method name").fill("after");
  await field(page, "Return type").fill("long");
  await button(page, "Add a parameter").last().click();
  await field(page, "Parameter 1").fill("n");
  await field(page, "Type of parameter 1").fill("long");
  await button(page, "Add a subtask").click();
  await field(page, "Subtask name").fill("small");
  await field(page, "Points").fill("30");
  await field(page, "Subtask").selectOption({ label: "small" });
  const calls = (n: bigint) => `[["Counter", "after"], [[], [${n}]]]`;
  for (const n of [1n, 2n]) {
    await field(page, "Arguments (JSON)", `Testcase ${n}`).fill(calls(n));
    await field(page, "Expected value (JSON)", `Testcase ${n}`).fill(`[null, ${n + 1n}]`);
  }
  await look(page, "signature");
  await button(page, "Create problem").click();
  await link(page, "Preview").click();
  await expect(field(page, "Source")).toContainText("def after(self, n: int)");
  await write(page, "class Counter:\n    def after(self, n): return n + 1");
  await button(page, "Run samples").click();
  await expect(named(page, "Arguments")).toContainText("Counter() after(n = 1)");
  await expect(named(page, "Expected")).toContainText("[null, 2]");
  await expect(named(page, "Returned value")).toContainText("[null,2]");
  await look(page, "function-run");
  await field(page, "Custom arguments").check();
  await expect(field(page, "Arguments (JSON)")).toHaveValue(calls(1n));
  await field(page, "Arguments (JSON)").fill(calls(9007199254740993n));
  await button(page, "Run").click();
  await expect(named(page, "Returned value")).toContainText("9007199254740994");
  await expect(named(page, "Runs")).toContainText("Finished");
  await button(page, "Submit").click();
  await expect(named(page, "Last submission")).toContainText("Subtask 1 (small): 30 / 30");
});

test("a subtask without a testcase can get one, and keeps its last one", async ({ page, server }) => {
  await server.start();
  server.write("sum/problem.yaml", "problem_format_version: 2025-09\ntype: scoring\nlimits: {time_limit: 1}\n");
  server.write("sum/data/secret/01-small/test_group.yaml", "max_score: 30\n");
  server.write("sum/data/secret/01-small/1.in", "1 2\n");
  server.write("sum/data/secret/01-small/1.ans", "3\n");
  server.write("sum/data/secret/02-large/test_group.yaml", "max_score: 70\n");
  execFileSync("python3", ["-m", "zipfile", "-c", "sum.zip", "sum"], { cwd: server.dir });
  await page.goto(`${server.url}/problems/@new`);
  await link(page, "Upload a file").click();
  await page.getByLabel("Archive").filter({ visible: true }).setInputFiles(join(server.dir, "sum.zip"));
  await button(page, "Upload").click();
  await expect(page.getByRole("alert")).toContainText("nobody can earn its points");
  await page.getByLabel("Ignore leftovers").filter({ visible: true }).check();
  await button(page, "Upload").click();

  await link(page, "Testcases").click();
  await button(page, "Add a testcase").click();
  await field(page, "Input").fill("20 30");
  await field(page, "Expected output").fill("50");
  await field(page, "Subtask").selectOption({ label: "large" });
  await button(page, "Save testcase").click();
  await button(page, "Delete secret/02-large/0001").click();
  await expect(page.getByRole("alert")).toContainText("the last testcase of the subtask large");
  await expect(page.getByRole("heading", { name: "2 testcases" })).toBeVisible();
});
