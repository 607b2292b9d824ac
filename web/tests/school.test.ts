import { readFileSync } from "node:fs";
import type { Page } from "@playwright/test";
import {
  button,
  expect,
  link,
  look,
  manage,
  named,
  passwordOn,
  problemLink,
  row,
  signIn,
  tab,
  test,
  upload,
  write,
} from "./fixtures";
import { DOUBLE } from "./problems";

/** What a browser leaves of a screen of 1366 by 768. */
const LAPTOP = { width: 1366, height: 657 };
const SHEET = "Name,Login,Student ID,Class\nSam Lee,sam,20270001,7b\nKim Roy,kim,20270002,7b\nLou Fox,lou,20270003,7c";

const field = (page: Page, name: string, group: string) =>
  page.getByRole("group", { name: group }).getByLabel(name, { exact: true });
const step = (page: Page, name: string) =>
  page.screenshot({ path: `test-results/looks/school-${name}.png`, caret: "initial" });

async function submit(page: Page, source: string, result: string) {
  await write(page, source);
  await button(page, "Submit").click();
  await expect(named(page, "Last submission")).toContainText(result);
}

async function visibleLines(page: Page) {
  const editor = page.locator(".cm-editor");
  await expect(editor).toBeInViewport({ ratio: 0.99 });
  const [whole, line] = await Promise.all([editor.boundingBox(), page.locator(".cm-line").first().boundingBox()]);
  return Math.floor((whole?.height ?? 0) / (line?.height ?? 1));
}

async function createProblem(teacher: Page) {
  await link(teacher, "Problems").click();
  await link(teacher, "New problem").click();
  await named(teacher, "Id").filter({ visible: true }).fill("double");
  await named(teacher, "Name").filter({ visible: true }).fill("Double");
  await named(teacher, "Statement (Markdown)").fill(
    "Read $n$ and print $2n$.\n\n1. (40) $n = 1$\n2. (60) $n \\le 100$",
  );
  for (const [index, [name, points]] of Object.entries({ "n = 1": "40", "n ≤ 100": "60" }).entries()) {
    await button(teacher, "Add a subtask").click();
    await field(teacher, "Subtask name", `Subtask ${index + 1}`).fill(name);
    await field(teacher, "Points", `Subtask ${index + 1}`).fill(points);
  }
  await button(teacher, "Add a testcase").click();
  for (const [index, n] of [21, 1, 50].entries()) {
    await field(teacher, "Input", `Testcase ${index + 1}`).fill(`${n}\n`);
    await field(teacher, "Expected output", `Testcase ${index + 1}`).fill(`${2 * n}\n`);
  }
  await field(teacher, "Subtask", "Testcase 2").selectOption({ label: "n = 1" });
  await field(teacher, "Subtask", "Testcase 3").selectOption({ label: "n ≤ 100" });
  await teacher.getByRole("heading", { name: "Subtasks" }).scrollIntoViewIfNeeded();
  await step(teacher, "01-subtasks");
  await button(teacher, "Create problem").click();
  await link(teacher, "Testcases").click();
  await expect(teacher.getByRole("row", { name: "Testcase 3" })).toContainText("Subtask 2 (n ≤ 100)");
  await step(teacher, "02-testcases");
  await link(teacher, "Publish").click();
  await named(teacher, "Show learners the testcase that they failed").check();
  await button(teacher, "Save feedback").click();
  await expect(named(teacher, "Notifications")).toHaveText("Saved");
  await step(teacher, "03-feedback");
}

/** Returns the path of its pages. */
async function createContest(teacher: Page) {
  await link(teacher, "Contests").click();
  await link(teacher, "New contest").click();
  await named(teacher, "Name").fill("School Olympiad");
  await named(teacher, "Start").fill("2099-01-09T09:00");
  await named(teacher, "Scoring").selectOption("ioi");
  await named(teacher, "Freeze").fill("");
  await button(teacher, "Create contest").click();
  await button(teacher, "Add Double").click();
  await button(teacher, "Add The Doorman").click();
  await button(teacher, "Save").click();
  await problemLink(teacher, "B").waitFor();
  await step(teacher, "03-problems");
  return new URL(teacher.url()).pathname.replace(/\/manage.*/, "");
}

test("a school olympiad, from the problem's form to practice afterwards", async ({ server, visitor }) => {
  test.slow();
  server.removeContest();
  await server.start();
  server.close();
  async function arrive(path: string, name: string, password?: string) {
    const page = await visitor();
    await page.setViewportSize(LAPTOP);
    await page.goto(server.url + path);
    await signIn(page, name, password);
    return page;
  }
  const teacher = await arrive("/", "admin");
  await createProblem(teacher);
  const contest = await createContest(teacher);
  await manage(teacher, "Import teams");
  await upload(teacher, "Spreadsheet", "class.csv", SHEET);
  await button(teacher, "Preview").click();
  await expect(named(teacher, "Read Class as")).toHaveValue("group");
  await step(teacher, "04-import");
  await button(teacher, "Import").click();
  const [samsPassword, kimsPassword] = [await passwordOn(teacher, "Sam Lee"), await passwordOn(teacher, "Kim Roy")];
  await manage(teacher, "Control");
  await button(teacher, "Start now").click();
  await button(teacher, "End now").waitFor();

  const sam = await arrive(`${contest}/problems/A`, "sam", samsPassword);
  await write(sam, "print(2)");
  await button(sam, "Run samples").click();
  await expect(named(sam, "Output")).toBeInViewport({ ratio: 0.99 });
  expect(await visibleLines(sam)).toBeGreaterThanOrEqual(15);
  await step(sam, "05-failed-sample");
  await submit(sam, "print(2)", "40 / 100");
  await submit(sam, "print(100)", "60 / 100");
  await expect(named(sam, "Your score")).toContainText("100 / 100");
  await server.ask(`/api/v1${contest}/announcements`, { text: "Lunch is at noon." });
  await expect(named(sam, "Unread")).toContainText("Lunch is at noon.");
  await sam.reload();
  await expect(named(sam, "Unread")).toBeVisible();
  await expect(named(sam, "Your score")).toContainText("100 / 100");
  expect(await visibleLines(sam)).toBeGreaterThanOrEqual(15);
  await step(sam, "06-announcement");
  await look(sam, "school-solving", { isBrief: true });
  await sam.setViewportSize(LAPTOP);
  await button(sam, "Mark as read").click();
  await expect(named(sam, "Unread")).toBeHidden();

  await sam.context().setOffline(true);
  await problemLink(sam, "B").click();
  await expect(named(sam, "Source")).toBeHidden();
  await problemLink(sam, "A").click();
  await expect(sam.getByRole("heading", { level: 1 })).toHaveText("A. Double");
  await expect(named(sam, "Source")).toContainText("print(100)");
  await expect(named(sam, "Last submission")).toContainText("60 / 100");
  await step(sam, "07-offline");
  await sam.context().setOffline(false);

  const elsewhere = await arrive(`${contest}/problems/A`, "sam", samsPassword);
  await button(elsewhere, "Load into the editor").click();
  await expect(named(elsewhere, "Source")).toContainText("print(100)");
  await step(elsewhere, "08-loaded");

  const kim = await arrive(`${contest}/problems/A`, "kim", kimsPassword);
  await submit(kim, "print(2)", "40 / 100");
  await tab(teacher, "Jury");
  await named(teacher, "Filter by result").selectOption("Solved");
  await expect(teacher.getByText("No submission matches.")).toBeVisible();
  await named(teacher, "Filter by result").selectOption("Not solved");
  await teacher.getByRole("row", { name: "Kim Roy" }).getByRole("link").click();
  await teacher.getByRole("button", { name: /^Override/ }).click();
  await named(teacher, "Score").fill("150");
  await expect(named(teacher, "Preview")).toContainText(/no preview.*100/s);
  await step(teacher, "09-override");
  await named(teacher, "Score").fill("70");
  await named(teacher, "Reason").fill("Nearly right");
  await button(teacher, "Override the verdict").click();
  await expect(named(kim, "Last submission")).toContainText(/The jury has set this verdict.*70 \/ 100/s);
  await step(kim, "10-overridden");

  await manage(teacher, "Teams");
  await button(teacher, "Edit Lou Fox").click();
  await named(teacher, "Status").selectOption("disqualified");
  await button(teacher, "Save").click();
  const review = teacher.getByRole("dialog", { name: "Review the changes" });
  await expect(review).toContainText("Teams leave the scoreboard: Lou Fox");
  await step(teacher, "11-disqualify");
  await button(teacher, "Apply the changes").click();
  await expect(teacher.getByRole("dialog")).toHaveCount(0);

  await server.ask(`/api/v1${contest}/teams/sam-lee`, { extraTime: "20m" }, "PATCH");
  await manage(teacher, "Control");
  await expect(teacher.getByText("End of extra time")).toBeVisible();
  await button(teacher, "End now").click();
  await button(teacher, "Apply the changes").click();
  await expect(named(teacher, "Warnings")).toContainText("Extra time runs until");
  await expect(named(teacher, "Warnings")).not.toContainText(/\dT\d/);
  await step(teacher, "12-extra-time");
  await write(kim, "print(2 * int(input()))");
  await button(kim, "Submit").click();
  await expect(kim.getByRole("alert")).toContainText("the jury has this submission");
  await server.ask(`/api/v1${contest}/end`, {});
  await button(teacher, "Finalise").click();
  await expect(review).toContainText(/Late submissions are held.*Kim Roy/s);
  await step(teacher, "13-finalise");
  await button(teacher, "Apply the changes").click();
  await button(teacher, "Reopen").waitFor();
  await tab(teacher, "Scoreboard");
  await expect(row(teacher, "Sam Lee")).toContainText("100");
  await step(teacher, "14-scoreboard");
  await tab(teacher, "Results");
  const [download] = await Promise.all([teacher.waitForEvent("download"), button(teacher, "results.csv").click()]);
  expect(readFileSync(await download.path(), "utf8")).toMatch(/Sam Lee.*"sam",20270001/);

  await kim.getByText("You can go on as practice").waitFor();
  await submit(kim, "print(42 if input() == '21' else 2)", "Partly correct, 40 / 100");
  await expect(kim.getByRole("heading", { name: "Testcase 3" })).toBeVisible();
  for (const [name, text] of Object.entries({ Input: "50", Expected: "100", Output: "2" }))
    await expect(named(kim, name).locator("pre")).toHaveText(text);
  expect(await visibleLines(kim)).toBeGreaterThanOrEqual(15);
  await step(kim, "15-practice");
  await link(sam, "Progress").click();
  await expect(sam.getByRole("row", { name: "Double" })).toContainText(/Solved.*100/s);
  await step(sam, "16-progress");
});

test("under ICPC rules, a partial score is a rejected try", async ({ page, server }) => {
  await server.start();
  server.close();
  await server.ask("/api/v1/problems", DOUBLE);
  await server.ask("/api/v1/contests/cup", { problems: [{ id: "double" }] }, "PATCH");
  await page.setViewportSize(LAPTOP);
  await page.goto(`${server.url}/contests/cup/problems/A`);
  await signIn(page, "otters");
  await submit(page, "print(abs(2 * int(input())))", "✗ Rejected, 70 / 100");
  await expect(named(page, "Last submission")).toContainText("this is a rejected try");
  await expect(named(page, "Subtasks").locator(".good")).toHaveCount(0);
  await step(page, "17-icpc");
  await tab(page, "Submissions");
  await expect(page.getByRole("row", { name: "Rejected, 70 / 100" })).toBeVisible();
});
