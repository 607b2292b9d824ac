import type { Locator, Page } from "@playwright/test";
import { button, expect, link, look, named, test } from "./fixtures";
import { TWO_SUM } from "./problems";

const field = (page: Page, name: string, group: string) =>
  page.getByRole("group", { name: group }).getByLabel(name, { exact: true });

async function expectError(control: Locator, text: string | RegExp) {
  await expect(control).toHaveAccessibleErrorMessage(text);
  await expect(control).toBeFocused();
}

test("the signature, groups, checker and solutions of a problem are edited", async ({ page, server }) => {
  await server.start();
  const source = "import sys\nassert open(sys.argv[2]).read().split() == open(sys.argv[3]).read().split()\nprint('ok')";
  const checker = { language: "python3", source };
  await server.ask("/api/v1/problems", { ...TWO_SUM, checker, solutions: [{ language: "python3", source: "pass" }] });
  const save = () => button(page, "Save settings").click();
  async function expectSaved(definition: Record<string, unknown>) {
    await save();
    await expect.poll(() => server.ask("/api/v1/problems/two-sum/definition")).toMatchObject(definition);
    await button(page, "Save settings").waitFor();
    await expect(page.getByText("There are unsaved changes")).toHaveCount(0);
  }
  await page.goto(`${server.url}/problems/two-sum?edit`);
  await expect(named(page, "Checker language")).toHaveValue("python3");
  await expect(named(page, "Checker source")).toHaveValue(checker.source);
  await expect(named(page, "Source")).toHaveValue("pass");
  await expect(page.getByText("There are unsaved changes")).toHaveCount(0);
  await named(page, "Checker convention").selectOption("testlib");
  await named(page, "Expected verdict").selectOption("RTE");
  await expectSaved({
    checkerSource: { convention: "testlib" },
    solutionSources: [{ source: "pass", verdict: "RTE" }],
  });
  await named(page, "Comparison").selectOption("tokens");
  await named(page, "Order of the result").selectOption("outer");
  await named(page, "Parameter 2").fill("2nd");
  await save();
  await expectError(named(page, "Parameter 2"), /^Parameter 2: "2nd" must begin with a letter/);
  await named(page, "Parameter 2").fill("total");
  await expectSaved({ checkerFiles: [], function: { ignoreOrder: "outer", parameters: [{}, { name: "total" }] } });

  await button(page, "Remove parameter 2").click();
  for (const number of [1, 2, 3]) {
    await save();
    await expectError(field(page, "Arguments (JSON)", `Testcase ${number}`), /^Arguments \(JSON\)/);
    await field(page, "Arguments (JSON)", `Testcase ${number}`).fill(`[[${number}]]`);
  }
  await expectSaved({ function: { parameters: [{ name: "nums" }] } });

  await button(page, "Add a subtask").click();
  await named(page, "Subtask name").fill("small");
  await field(page, "Subtask", "Testcase 3").waitFor();
  await save();
  await expectError(field(page, "Subtask", "Testcase 3"), /^Subtask is missing/);
  await look(page, "edit-signature");
  await field(page, "Subtask", "Testcase 3").selectOption({ label: "small" });
  await expectSaved({ groups: [{ name: "small" }], testcases: [{}, {}, { group: "small" }] });
  await named(page, "Subtask name").fill("all");
  await named(page, "A solution is").selectOption("program");
  await expectSaved({ groups: [{ name: "all" }], testcases: [{}, {}, { group: "all" }] });
  expect(await server.ask("/api/v1/problems/two-sum/definition")).not.toHaveProperty("function");

  await link(page, "Testcases").click();
  await button(page, "Open sample/0001").click();
  await named(page, "Sample").uncheck();
  await named(page, "Subtask").selectOption("all");
  await button(page, "Save testcase").click();
  await expect(button(page, "Open secret/01-all/0002")).toBeVisible();
  await link(page, "Settings").click();
  await button(page, "Remove subtask 1").click();
  await expectSaved({ groups: [], testcases: [{ sample: true }, { group: null }, { group: null }] });
});

test("the defaults suit a short contest, and the form says what becomes public", async ({ page, server }) => {
  await server.start();
  await page.goto(`${server.url}/contests/@new`);
  const isPublic = named(page, "Anybody can watch");
  await expect(isPublic).not.toBeChecked();
  await expect(isPublic).toHaveAccessibleDescription(/is private. Only its teams and staff see it/);
  await isPublic.check();
  await expect(isPublic).toHaveAccessibleDescription(/names and results of the teams. Private problems stay with/);
  await named(page, "Name").fill("Quiz");
  await named(page, "Start").fill("2099-01-09T09:00");
  await expect(named(page, "Freeze")).toHaveValue("1h");
  await named(page, "Length").fill("45m");
  await named(page, "Scoring").selectOption("ioi");
  await expect(named(page, "Feedback")).toHaveValue("testcase");
  await look(page, "short-contest", { isBrief: true });
  await button(page, "Create contest").click();
  await link(page, "Settings").click();
  await named(page, "Freeze").fill("1h");
  await button(page, "Save").click();
  await expectError(named(page, "Freeze"), "Freeze must be between the start and the end");
});
