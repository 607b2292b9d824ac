import { expect, test } from "./fixtures";

test("the overview shows the whole data directory, and claims nothing that it does not know", async ({
  page,
  server,
}) => {
  await server.start();
  server.write("data/large", "x".repeat(50 * 2 ** 20));
  let answerProblems = () => {};
  const mayAnswer = new Promise<void>((resolve) => (answerProblems = resolve));
  await page.route("**/api/v1/problems?*", (route) => mayAnswer.then(() => route.continue()));
  await page.goto(`${server.url}/system`);
  await expect(page.getByRole("heading", { name: "– problems" })).toBeVisible();
  answerProblems();
  await expect(page.getByRole("heading", { name: /^[1-9]\d* problems$/ })).toBeVisible();

  const size = page.getByRole("table", { name: "Disk" }).getByRole("cell").nth(1);
  await expect.poll(async () => parseFloat(await size.innerText()), { timeout: 60_000 }).toBeGreaterThan(50);
  await expect(page.getByText("Serving")).toBeVisible();
  await server.kill();
  await expect(page.getByText("Not answering")).toBeVisible();
  await expect(page.getByText("Serving")).toBeHidden();
});
