import { button, expect, link, look, manage, named, test } from "./fixtures";
import { RIGHT } from "./server";

test("the editor, the check and finalising offer to rejudge outdated verdicts", async ({ server, visitor }) => {
  server.contest({ problems: [{ id: "hello" }] });
  server.problem("hello", "Hello");
  await server.start();
  await server.submit("otters", RIGHT);
  await server.ask("/api/v1/contests/cup/end", {});
  await server.ask("/api/v1/submissions", { problem: "hello", language: "python3", source: RIGHT });
  const judged = () => server.ask<{ submissions: object[] }>("/api/v1/submissions?status=done");
  await expect.poll(async () => (await judged()).submissions).toHaveLength(2);
  await server.ask("/api/v1/problems", { id: "hello", timeLimitMs: 5000, testcases: [{ input: "Bo", output: "Hi" }] });

  const page = await visitor();
  await page.goto(`${server.url}/contests/cup`);
  await manage(page, "Check");
  await link(page, "Rejudge…").click();
  await expect(named(page, "New rejudging").getByRole("combobox").first()).toHaveValue("hello");
  await manage(page, "Control");
  await expect(link(page, "Rejudge…")).toBeVisible();
  const [question] = await Promise.all([page.waitForEvent("dialog"), button(page, "Finalise").click()]);
  expect(question.message()).toContain("outdated test data");
  await page.getByRole("button", { name: "Reopen" }).click();
  await expect(button(page, "Finalise")).toBeVisible();

  await page.goto(`${server.url}/problems/hello?edit`);
  await expect(named(page, "Outdated verdicts")).toContainText("1 verdict in the contest cup");
  await look(page, "outdated");
  await button(page, "Rejudge all submissions").click();
  await button(page, "Apply").click();
  await expect(named(page, "Outdated verdicts")).toBeHidden();
});
