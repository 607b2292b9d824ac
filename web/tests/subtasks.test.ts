import { button, expect, link, look, test, write } from "./fixtures";

test("the subtasks of scoring.yaml appear in a verdict and in the editor", async ({ page, server }) => {
  const save = (path: string, text: string) => server.write(`testdata/problems/parts/${path}`, text);
  save("problem.yaml", "problem_format_version: 2025-09-gavel.1\ntype: scoring\nlimits: {time_limit: 2}");
  const subtasks = [
    { name: "small", points: 30, testcases: "secret/1" },
    { name: "all", points: 70, testcases: "secret", aggregation: "sum", requires: "small" },
  ];
  save("scoring.yaml", JSON.stringify({ subtasks }));
  save("data/secret/2.yaml", "limits: {memory: 64}");
  for (const name of ["1", "2"]) for (const ending of ["in", "ans"]) save(`data/secret/${name}.${ending}`, name);
  await server.start();
  await page.goto(`${server.url}/problems/parts`);
  await write(page, "print(1)");
  await button(page, "Submit").click();
  await expect(page.getByText("Subtask 1 (small): 30 / 30")).toBeVisible();
  await expect(page.getByText("Subtask 2 (all): 35 / 70")).toBeVisible();
  await expect(page.locator(".verdict.warn")).toContainText("Partly correct, 65 / 100");
  await expect(page.getByRole("list", { name: "Subtasks" })).toContainText("Testcase 2: the output is wrong");
  await expect(page.getByText("Best score 65")).toBeVisible();
  await look(page, "partial score");
  await page.goto(`${server.url}/problems/parts?edit`);
  await link(page, "Testcases").click();
  const row = (hasText: string) => page.getByRole("row").filter({ hasText });
  await expect(row("sum").getByRole("cell")).toHaveText(["Subtask 2 (all)", "70", "sum", "2", "small"]);
  await expect(row("secret/2")).toContainText("64 MiB");
  await expect(button(page, "Add a testcase")).toBeDisabled();
  await look(page, "subtasks");
});
