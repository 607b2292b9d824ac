import type { Page } from "@playwright/test";
import { readFileSync } from "node:fs";
import { compare, folded } from "../src/submissions/comparison";
import { button, cell, expect, link, look, named, read, row, signIn, tab, test } from "./fixtures";
import { RIGHT, WRONG, type Server } from "./server";

const ODD = "<img src=x id=made> שלום 🎈 ".padEnd(120, "W");
const SUM = "print(sum(map(int, input().split())))";
/** Agrees with the wrong testcase. */
const OFF_BY_ONE = "total = sum(map(int, input().split()))\nprint(41 if total == 42 else total)\n";
const FROZEN = { scoreboard_freeze_duration: "4:30:00" };

const line = (page: Page, text: string) => named(page, "Submissions").getByRole("row", { name: text });
const judged = (server: Server, id: string) =>
  expect.poll(() => server.ask(`/api/v1/submissions/${id}`), { timeout: 60_000 }).toMatchObject({ status: "done" });

/** Starts a server whose problem `sum` expects 41 for `20 22`. */
async function startWithSum(server: Server, changes: object = {}) {
  await server.start();
  server.close();
  const testcases = [
    { input: "1 2\n", output: "3\n", sample: true },
    { input: "20 22\n", output: "41\n" },
    { input: "5 5\n", output: "10\n" },
    { input: "7 1\n", output: "8\n" },
  ];
  await server.ask("/api/v1/problems", { id: "sum", name: "Sum", testcases, ...changes });
  const problems = [
    { id: "sum", label: "A", rgb: "#4363d8" },
    { id: "hello", label: "B", rgb: "#e6194b" },
  ];
  await server.ask("/api/v1/contests/cup", { problems }, "PATCH");
}

async function submitAll(server: Server, ...tries: [team: string, source: string, problem?: string][]) {
  const ids = [];
  for (const [team, source, problem = "sum"] of tries) ids.push(await server.submit(team, source, problem));
  for (const id of ids) await judged(server, id);
  return ids;
}

async function open(page: Page, server: Server, path: string, name: string) {
  await page.goto(`${server.url}/contests/cup${path}`);
  await signIn(page, name);
}

async function decide(page: Page, action: string, reason: string) {
  await page.getByRole("dialog").getByLabel("Reason").fill(reason);
  await button(page, action).click();
  await expect(page.getByRole("dialog")).toHaveCount(0);
}

async function downloaded(page: Page, start: () => Promise<void>) {
  const [download] = await Promise.all([page.waitForEvent("download"), start()]);
  return readFileSync(await download.path(), "utf8");
}

async function fixAndRejudge(page: Page) {
  await line(page, "Otters").getByRole("link").click();
  await expect(named(page, "Differences").getByRole("cell")).toHaveText(["1", "42", "41"]);
  await link(page, "Edit the testcases").click();
  await button(page, "Open secret/0001").click();
  await expect(named(page, "Expected output")).toHaveValue("41\n");
  await named(page, "Expected output").fill("42\n");
  await button(page, "Save testcase").click();
  await expect(named(page, "Testcase")).toHaveCount(0);
  await page.goBack();
  await link(page, "Rejudge the problem…").click();
  await expect(named(page, "Problem")).toHaveValue("sum");
  await named(page, "Reason").fill(`20 + 22 is 42 ${ODD}`);
  await button(page, "Start rejudging").click();
  await expect(named(page, "Status")).toHaveText("Ready to apply", { timeout: 60_000 });
}

async function readThePast(page: Page, submissionUrl: string) {
  await tab(page, "Rejudgings", "Jury");
  await expect(named(page, "Rejudgings")).toContainText(/Problem A.*<img.*4 submissions.*Applied/s);
  await expect(page.locator("#made")).toHaveCount(0);
  await look(page, "rejudgings");
  await page.goto(submissionUrl);
  await expect(named(page, "Judgements")).toContainText(/Rejudged\s+by admin/);
  await button(page, "Show judgement 1").click();
  await expect(named(page, "Submission")).toContainText("no longer counts");
  await expect(named(page, "Expected output").locator("pre")).toHaveText("41");
}

async function readRunTimes(page: Page) {
  await tab(page, "Run times", "Jury");
  const times = named(page, "Run times of A");
  await expect(times).toContainText(/Limit 1 s.*5 submissions. The slowest accepted one took \d+ ms/s);
  await expect(times.getByRole("img", { name: "limit 1 s" })).toHaveCount(2);
  await expect(times.locator("path.late")).toContainText("Newts");
  await times.getByText("Closest to the limit").click();
  await expect(times.locator("tbody tr").first()).toContainText("Newts");
  await look(page, "run-times");
}

test.beforeEach(({ page }) => void page.on("dialog", (dialog) => dialog.accept()));

test("the jury fixes a wrong testcase in a frozen contest, and the public learns nothing frozen", async ({
  page,
  server,
  visitor,
}) => {
  test.slow();
  await startWithSum(server);
  await submitAll(server, ["badgers", SUM]);
  await server.ask("/api/v1/contests/cup/freeze", {});
  const [otters, herons] = await submitAll(server, ["otters", SUM], ["herons", OFF_BY_ONE], ["moths", "print(3)"]);
  const [spectator, team, frames] = [await visitor(), await visitor(), [] as string[]];
  spectator.on("websocket", (socket) => socket.on("framereceived", ({ payload }) => frames.push(`${payload}`)));
  await spectator.goto(`${server.url}/contests/cup`);
  await expect(cell(spectator, "Badgers")).toHaveText(/✗\s*1 try/);
  await open(team, server, `/submissions?id=${otters}`, "otters");
  await expect(named(team, "Submission")).toContainText("Wrong answer");
  const asPublic = (path: string) => read(spectator, `/api/v1/${path}`);
  const frozenFacts = async () => [
    (await asPublic("contests/cup/scoreboard")).rows
      .filter((one: { teamId: string }) => one.teamId !== "badgers")
      .map(({ teamId, problems, numSolved }: Record<string, unknown>) => ({ teamId, problems, numSolved })),
    ...(await Promise.all(
      [otters, herons].flatMap((id) =>
        ["", "/judgements", "/judgements/2", "/runs/2"].map((part) => asPublic(`submissions/${id}${part}`)),
      ),
    )),
  ];
  const before = await frozenFacts();

  await open(page, server, "/jury", "admin");
  await fixAndRejudge(page);
  await expect(named(page, "Changed verdicts").getByRole("listitem")).toHaveText([
    /Badgers.*Wrong answer.*Accepted/s,
    /Otters.*Wrong answer.*Accepted/s,
    /Herons.*Accepted.*Wrong answer/s,
  ]);
  const ranks = named(page, "Changed ranks");
  await expect(ranks.getByRole("row", { name: "Badgers" })).toHaveText(/2 → 1.*0 → 1/s);
  await expect(ranks.getByRole("row", { name: "Herons" })).toHaveText(/1 → 3.*1 → 0/s);
  await look(page, "rejudging");
  await button(page, `Runs of ${otters?.slice(-6)}`).click();
  await expect(page.getByRole("dialog")).toContainText("4 of 4 testcases passed");
  await button(page, "Close").click();
  await expect(named(team, "Submission")).toContainText("Wrong answer");
  await expect(cell(spectator, "Badgers")).toHaveText(/✗\s*1 try/);

  await button(page, "Apply").click();
  await expect(named(page, "Status")).toHaveText("Applied");
  await expect(named(team, "Notifications")).toContainText("A: ✓ Accepted");
  await expect(named(team, "Submissions")).toContainText("Accepted");
  await expect(named(team, "Judgements").locator(".badge")).toHaveText([/Accepted/, /Wrong answer/]);
  await expect(named(team, "Submission")).not.toContainText("20 + 22");
  await look(team, "rejudged");
  await expect(cell(spectator, "Badgers")).toContainText("★");
  for (const name of ["Otters", "Herons", "Moths"]) await expect(cell(spectator, name)).toContainText("0 + 1 tries");
  expect(await frozenFacts()).toEqual(before);
  const rows = frames.map((text) => JSON.parse(text).payload).flatMap((one) => (one.standings ?? one).rows ?? []);
  expect([...new Set(rows.filter((one) => one.numSolved).map((one) => one.teamId))]).toEqual(["badgers"]);
  expect(frames.join()).not.toMatch(/rejudg|submission_changed/);
  expect(await asPublic("rejudgings?contest=cup")).toBe(401);

  await readThePast(page, `${server.url}/contests/cup/jury?id=${otters}`);
  await server.ask("/api/v1/contests/cup/end", {});
  await server.ask("/api/v1/contests/cup/thaw", {});
  await expect(cell(spectator, "Otters")).toHaveClass(/good/);
  await expect(cell(spectator, "Herons")).toHaveText(/✗\s*1 try/);
});

test("the jury reads the evidence of any testcase, and compares tries", async ({ page, server }) => {
  test.slow();
  const source = [
    "import sys",
    "answer, output = open(sys.argv[2]).read().split(), sys.stdin.read().split()",
    `open(sys.argv[3] + "/notes.txt", "w").write("${ODD}")`,
    'print("compared", output, file=sys.stderr)',
    "sys.exit(42 if answer == output else 43)",
  ].join("\n");
  await startWithSum(server, { checker: { language: "python3", convention: "kattis", source } });
  const head = `import sys\n\n# ${ODD}\n${"pass\n".repeat(8)}`;
  const second = `${head}print("debug", file=sys.stderr)\n${SUM}\n`;
  const [, id] = await submitAll(
    server,
    ["otters", `${head}print(0)\n`],
    ["otters", second],
    ["herons", OFF_BY_ONE],
    ["newts", "while True: pass"],
  );
  await judged(server, await server.submit("moths", 'int main() { __builtin_puts("3"); }', "sum", "c"));
  await open(page, server, "/jury", "judge");
  await expect(line(page, id?.slice(-6) ?? "")).toHaveText(/5\d\s*Otters\s*A\s*Sum\s*Python.*Wrong answer\s*\d+ ms/s);
  await expect(line(page, "Moths").getByRole("img")).toHaveAccessibleName("1 of 4 passed, first failure at testcase 2");
  await look(page, "jury-list");
  await named(page, "Filter by language").selectOption("c");
  await expect(page.locator("tbody tr")).toHaveText([/Moths/]);

  await page.goto(`${server.url}/contests/cup/jury?id=${id}`);
  const shown = (name: string) => named(page, name).locator("pre");
  for (const [name, text] of Object.entries({
    Input: "20 22",
    Output: "42",
    "Expected output": "41",
    "Standard error": "debug",
    "Validator: stderr": "compared ['42']",
    "Validator: feedback/notes.txt": ODD,
  }))
    await expect(shown(name)).toHaveText(text);
  expect(await downloaded(page, () => page.getByRole("link", { name: "Download the input" }).click())).toBe("20 22\n");
  await expect(page.locator(".source .keyword").first()).toHaveText("import");
  await expect(page.locator(".source .comment")).toHaveText(`# ${ODD}`);
  await expect(page.locator(".source .number").last()).toHaveAttribute("data-number", "13");
  expect(await downloaded(page, () => button(page, "Download").click())).toBe(second);
  await page.getByLabel("Compare with the previous try").check();
  await expect(page.locator("del")).toHaveText(["print(0)"]);
  await expect(page.locator("ins")).toHaveText([/debug/, SUM]);
  await expect(page.locator("#made")).toHaveCount(0);
  await look(page, "evidence");
  await button(page, "3, not run").click();
  await expect(shown("Input")).toHaveText("5 5");
  await expect(named(page, "Output")).toHaveCount(0);
  await button(page, "Run the remaining testcases").click();
  await expect(shown("Output")).toHaveText("10", { timeout: 60_000 });
  await expect(named(page, "Submission")).toContainText(/Wrong answer.*In the jury’s run, 3 passed/s);

  // Whether a run misses its limit narrowly depends on the machine, so the response is completed.
  await page.route(/runs\/1\?/, async (route) => {
    const json = await server.ask<{ run: Record<string, unknown> }>(route.request().url().replace(server.url, ""));
    json.run.firstMeasurement = { cpuMs: 1041.7, wallMs: 1080 };
    await route.fulfill({ json });
  });
  await page.getByRole("button", { name: "1, sample" }).click();
  await expect(named(page, "Evidence")).toContainText(/first took 1.04 s.*1.08 s.*second, which counts, took \d+ ms/s);

  await readRunTimes(page);
});

test("the jury overrides, ignores and adds penalty time, and undoes each", async ({ page, server, visitor }) => {
  test.slow();
  server.contest(FROZEN);
  await server.start();
  server.close();
  const [id] = await submitAll(server, ["otters", WRONG, "hello"]);
  const team = await visitor();
  await open(team, server, "", "otters");
  await expect(cell(team, "Otters")).toHaveText(/✗\s*1 try/);
  await open(page, server, `/jury?id=${id}`, "judge");
  await button(page, "Override…").click();
  await named(page, "Reason").fill(" ");
  await button(page, "Override the verdict").click();
  await expect(page.getByRole("dialog").getByRole("alert")).toContainText(/reason/i);
  await look(page, "override");
  await decide(page, "Override the verdict", ODD);
  await expect(named(page, "Submission")).toContainText(/The jury has set this verdict.*Accepted/s);
  await expect(cell(team, "Otters")).toHaveClass(/good/);
  const time = row(team, "Otters").locator(".figure").last();
  const minute = Number(await time.innerText());

  await tab(page, "Decisions", "Jury");
  await button(page, "Add penalty time…").click();
  await named(page, "Team").selectOption("otters");
  await named(page, "Minutes").fill("25");
  await decide(page, "Add penalty time", "used a phone");
  await expect(time).toHaveText(`${minute + 25}`);
  await button(page, "Undo…").and(page.locator("li:has-text('phone') *")).click();
  await decide(page, "Undo the decision", "appeal upheld");
  await expect(time).toHaveText(`${minute}`);
  await expect(named(page, "Decisions")).toContainText(/25 penalty minutes.*Undone by judge.*appeal upheld/s);
  await look(page, "decisions");

  await link(page, id?.slice(-6) ?? "").click();
  await button(page, "Ignore…").click();
  await decide(page, "Ignore the submission", "sent by mistake");
  await expect(cell(team, "Otters")).toBeEmpty();
  await tab(team, "Submissions");
  await named(team, "Submissions").getByRole("row", { name: "Ignored (Accepted)" }).getByRole("link").click();
  await expect(named(team, "Submission")).toContainText("The jury ignores this submission");
  await expect(named(team, "Submission")).not.toContainText("mistake");
  await expect(named(page, "Decisions").getByRole("listitem")).toHaveCount(2);
  await expect(page.locator("#made")).toHaveCount(0);
  await look(page, "decided");
  for (const left of [1, 0]) {
    await button(page, "Undo…").first().click();
    await decide(page, "Undo the decision", "we were wrong");
    await expect(button(page, "Undo…")).toHaveCount(left);
  }
  await expect(named(team, "Submission").locator(".verdict")).toContainText("✗ Wrong answer");
  await expect(named(page, "Judgements").locator("tbody tr")).toHaveCount(5);
});

test("waiting submissions and judge errors are on top, and a rejudging is paused and discarded", async ({
  page,
  server,
}) => {
  test.slow();
  // With one slot, the rejudging lasts long enough to be paused.
  server.settings.push("pools.container.max_concurrent=1");
  await startWithSum(server, {
    checker: { language: "python3", convention: "kattis", source: "exit(1)" },
    waive: ["output_validator"],
  });
  await open(page, server, "/jury/decisions", "judge");
  await submitAll(server, ["newts", SUM]);
  await button(page, "Pause judging…").click();
  await named(page, "Problem").selectOption("sum");
  await decide(page, "Pause judging", "the checker is broken");
  await expect(named(page, "Decisions")).toContainText("Judging paused");
  await server.submit("moths", OFF_BY_ONE, "sum");
  const slow = `import time\ntime.sleep(0.3)\n${RIGHT}`;
  await submitAll(server, ...Array<[string, string, string]>(4).fill(["otters", slow, "hello"]));
  await tab(page, "Submissions", "Jury");
  const rows = page.locator("tbody tr");
  await expect(rows).toHaveText([/Newts.*Judge error/s, /Moths.*Waiting.*paused/s, ...Array(4).fill(/Otters/)]);
  await expect(page.getByText("The judging of A is paused")).toBeVisible();
  await look(page, "jury-waiting");

  await named(page, "Filter by team").selectOption("otters");
  await link(page, "Rejudge these…").click();
  await button(page, "Start rejudging").click();
  await button(page, "Pause").click();
  await expect(named(page, "Status")).toHaveText("Paused");
  await expect(named(page, "Progress")).toContainText(/Otters.*[0-3] of 4/s);
  await button(page, "Resume").click();
  await expect(named(page, "Status")).not.toHaveText("Paused");
  await button(page, "Discard").click();
  await expect(named(page, "Status")).toHaveText("Discarded");

  await server.ask("/api/v1/problems/sum", { comparison: "tokens" }, "PATCH");
  await link(page, "undo the decision").click();
  await button(page, "Undo…").click();
  await decide(page, "Undo the decision", "the checker is gone");
  await tab(page, "Submissions", "Jury");
  await named(page, "Filter by team").selectOption("");
  await expect(rows.last()).toHaveText(/Moths.*Accepted/s);
  await expect(rows.first()).toHaveText(/Newts.*Judge error/s);
  await rows.first().getByRole("link").click();
  await button(page, "Rejudge").click();
  await expect(named(page, "Changed verdicts")).toContainText(/Judge error.*Wrong answer/s);
  await button(page, "Apply").click();
  await expect(named(page, "Status")).toHaveText("Applied");
  await tab(page, "Submissions", "Jury");
  await expect(rows.last()).toHaveText(/Newts.*Wrong answer/s);
});

test("the system page warns about a judgehost whose speed is off", async ({ page, server }) => {
  await server.start();
  // One machine cannot be slowed down on purpose, so a second judgehost is added to the response.
  await page.route("**/api/v1/system", async (route) => {
    const json = await server.ask<{ calibration: object[] }>("/api/v1/system");
    json.calibration.push({ judgehost: "j2", cpuMs: 45, fastestMs: 30, ratio: 1.35, drifted: true, differs: true });
    await route.fulfill({ json });
  });
  await page.goto(`${server.url}/system`);
  await expect(named(page, "Needs attention")).toContainText(/Judgehost j2:\s*it needs 50% more time.*35% more time/);
  await expect(named(page, "Calibration").locator("tbody tr")).toHaveText([/\d ms.*1.00×/, /j2.*slowed down, differs/]);
  await page.unrouteAll({ behavior: "wait" });
});

test("a comparison of two sources has every line once, and as few changes as possible", () => {
  const diff = (old: string, now: string) =>
    folded(compare([...old], [...now]))
      .map((one) =>
        typeof one === "number"
          ? `(${one})`
          : one.after === undefined
            ? `-${old[one.before ?? 0]}`
            : `${one.before === undefined ? "+" : ""}${now[one.after]}`,
      )
      .join("");
  expect(diff("", "ab")).toBe("+a+b");
  expect(diff("ab", "")).toBe("-a-b");
  expect(diff("abc", "abc")).toBe("(3)");
  expect(diff("aa", "aaa")).toBe("aa+a");
  expect(diff("xabcy", "abzc")).toBe("-xab+zc-y");
  expect(diff("abcdefghijk", "abcdeXghijk")).toBe("(2)cde-f+Xghi(2)");
  const lines = (from: number) => Array.from({ length: 5000 }, (_, at) => `${from + at}`);
  expect(compare(lines(0), lines(1))).toHaveLength(5001);
  for (const huge of [compare(lines(0), lines(1)), compare(lines(0), lines(5000))])
    for (const side of ["before", "after"] as const)
      expect(huge.flatMap((one) => one[side] ?? [])).toEqual(lines(0).map(Number));
});
