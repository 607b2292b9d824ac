/** A contest from its creation to its deletion, without a terminal after `gavel admin init`. */
import type { Page } from "@playwright/test";
import { readFileSync } from "node:fs";
import {
  button,
  cell,
  expect,
  link,
  look,
  manage,
  named,
  passwordOn,
  problemLink,
  row,
  signIn,
  signOut,
  tab,
  test,
  upload,
  write,
} from "./fixtures";
import { PASSWORD, RIGHT, WRONG } from "./server";

interface People {
  organiser: Page;
  jury: Page;
  team: Page;
  spectator: Page;
}

const SHEET = `Registrations for the Harbour Cup;;;

Team name;University;Room;Division
Overflowing Otters;University of Kessel;Room 2;Students
=Herons;"Miramar College;=1";Room 5;Students
`;

async function submit(page: Page, label: string, source: string, verdict: string) {
  await problemLink(page, label).click();
  await expect(page.getByRole("heading", { level: 1 })).toContainText(`${label}.`);
  await write(page, source);
  await button(page, "Submit").click();
  await expect(named(page, "Last submission")).toContainText(verdict);
}

async function act(organiser: Page, name: string) {
  await manage(organiser, "Control");
  await button(organiser, name).click();
}

async function create({ organiser }: People) {
  await link(organiser, "New contest").click();
  await named(organiser, "Name").fill("Harbour Cup");
  await named(organiser, "Rules").fill("One computer for each team.");
  await named(organiser, "Anybody can watch").check();
  await named(organiser, "Start").fill(new Date(Date.now() + 3 * 86_400_000).toISOString().slice(0, 16));
  await named(organiser, "Length").fill("five hours");
  await organiser.getByRole("checkbox", { name: "Python 3" }).check();
  await button(organiser, "Create contest").click();
  await expect(organiser.getByRole("alert")).toContainText("Length must be like 5h");
  await look(organiser, "new-contest");
  await named(organiser, "Length").fill("5h");
  await button(organiser, "Create contest").click();
  await button(organiser, "Add Wave Back").click();
  await button(organiser, "Add Greetings").click();
  await button(organiser, "Move Greetings up").click();
  await button(organiser, "Save").click();
  await expect(problemLink(organiser, "A")).toHaveAttribute("title", "Greetings");
  await look(organiser, "contest-problems");
  await manage(organiser, "Check");
  await expect(named(organiser, "Findings")).toContainText(/no teams/i);
}

async function admit({ organiser, jury, team }: People, url: string) {
  await manage(organiser, "Import teams");
  await upload(organiser, "Spreadsheet", "teams.csv", SHEET);
  await button(organiser, "Preview").click();
  await expect(named(organiser, "Report")).toContainText(/nothing has changed.*2 teams: 2 created/s);
  await button(organiser, "Import").click();
  const password = await passwordOn(organiser, "Overflowing Otters");
  const login = await named(organiser, "Password slips")
    .locator("li", { hasText: "Otters" })
    .locator("code")
    .first()
    .innerText();
  await look(organiser, "slips");
  const [download] = await Promise.all([organiser.waitForEvent("download"), button(organiser, "Download CSV").click()]);
  expect(readFileSync(await download.path(), "utf8")).toMatch(
    new RegExp(`"Room 2","${login}","${password}"\r\n"'=Herons","Miramar College;'=1"`),
  );
  await organiser.emulateMedia({ media: "print" });
  await organiser.screenshot({ path: "test-results/looks/slips-print.png" });
  await expect(organiser.locator("nav, h2, button").filter({ visible: true })).toHaveCount(0);
  await expect(organiser.getByText(password)).toBeVisible();
  await organiser.emulateMedia({ media: null });

  await act(organiser, "Hold the countdown");
  await link(organiser, "Accounts").click();
  await button(organiser, "New account").click();
  await named(organiser, "Name").fill("judy");
  await named(organiser, "Role").selectOption("judge");
  await organiser.getByLabel("Harbour Cup").check();
  await button(organiser, "Create account").click();
  await jury.goto(url);
  await signIn(jury, "judy", await passwordOn(organiser, "judy"));
  await organiser.goBack();

  await team.goto(url);
  await signIn(team, login, password);
  await link(team, "Overflowing Otters").click();
  await named(team, "Current password").fill(password);
  for (const name of ["New password", "New password again"]) await named(team, name).fill(PASSWORD);
  await button(team, "Change password").click();
  await expect(team.getByText("Your password was changed")).toBeVisible();
  await look(team, "own-password");
  await signOut(team);
  await signIn(team, login);
  await manage(organiser, "Check");
  await expect(organiser.getByText("1 of 2 signed in")).toBeVisible();
  await look(organiser, "check");
}

async function start({ organiser, jury, team, spectator }: People, url: string) {
  await spectator.goto(url);
  await link(spectator, "Harbour Cup").click();
  for (const page of [team, jury]) await link(page, "Enter").click();
  await expect(named(spectator, "Countdown")).toContainText("on hold");
  await expect(named(team, "Rules")).toContainText("One computer for each team.");
  await expect(named(team, "Languages").getByRole("term")).toHaveText([/Python/]);
  await submit(jury, "A", RIGHT, "Accepted");
  await tab(jury, "Clarifications");
  await named(jury, "Announcement").fill("Welcome! Lunch is at noon.");
  await button(jury, "Announce").click();
  await expect(named(team, "Announcements")).toContainText("Lunch is at noon");
  await act(organiser, "Resume");
  await expect(named(team, "Countdown")).toContainText("starts in");
  for (const page of [team, spectator]) expect(await page.content()).not.toMatch(/greet|wave/i);
  await look(team, "countdown");
  await look(organiser, "control");
  await button(organiser, "Start now").click();
  await expect(named(team, "Problems").getByRole("link")).toHaveText(["Greetings", "Wave Back"]);
  await expect(spectator.locator(".board tbody .solved")).toHaveText(["0", "0"]);
}

async function solve({ jury, team, spectator }: People) {
  await link(team, "Greetings").click();
  await expect(named(team, "Language").locator("option")).toHaveText([/Python/]);
  await write(team, 'print("  hello,", input() + "!")');
  await button(team, "Run samples").click();
  await expect(named(team, "Runs")).toContainText("Samples passed");
  await submit(team, "A", WRONG, "Wrong answer");
  const [question] = await Promise.all([team.waitForEvent("dialog"), button(team, "Submit").click()]);
  expect(question.message()).toContain("same as your last submission");
  await expect(cell(spectator, "Otters")).toHaveText(/✗\s*2 tries/);

  await link(team, "Ask a question").click();
  await named(team, "Question").fill("Is the <b>comma</b> needed?");
  await button(team, "Send question").click();
  await expect(jury.getByRole("link", { name: "Clarifications" })).toContainText(/1\s*unanswered/);
  await tab(team, "Overview");
  await button(jury, "Yes.").click();
  await look(jury, "answering");
  await button(jury, "Send answer").click();
  await expect(team.getByRole("link", { name: "Clarifications" })).toContainText(/1\s*unread/);
  await tab(team, "Clarifications");
  await expect(team.getByRole("article").first()).toContainText(/New.*<b>comma<\/b>.*Yes\./s);
  await expect(link(team, "Clarifications")).toBeVisible();
  await look(team, "clarifications");
  await tab(spectator, "Clarifications");
  await expect(spectator.getByRole("article")).toHaveText([/Lunch/]);
  await button(jury, "Answer again").click();
  await jury.getByLabel("Show to everybody").check();
  await button(jury, "Send answer").click();
  await expect(spectator.getByRole("article")).toHaveText([/comma/, /Lunch/]);
  await expect(spectator.getByRole("main")).not.toContainText("Otters");
  await tab(spectator, "Scoreboard");

  await tab(jury, "Balloons");
  await submit(team, "A", RIGHT, "Accepted");
  await expect(named(team, "Earlier tries").locator("tbody tr")).toHaveText([/Wrong answer/, /Wrong answer/]);
  await expect(cell(spectator, "Otters")).toHaveText(/★ \d+\s*3 tries/);
  await expect(named(jury, "To deliver")).toContainText(/Overflowing Otters\s*Room 2/);
  await look(jury, "balloons");
  await button(jury, "Delivered").click();
  await expect(named(jury, "Already delivered")).toContainText("judy");
  await tab(team, "Overview");
  await expect(named(team, "Problems").getByRole("listitem").first()).toContainText(/1 solved.*✓\s*Solved/s);
  await look(team, "overview");
}

async function intervene({ organiser, team, spectator }: People) {
  await act(organiser, "Pause");
  await expect(spectator.getByRole("timer")).toContainText("Paused");
  await problemLink(team, "B").click();
  await write(team, RIGHT);
  await button(team, "Submit").click();
  await expect(team.getByRole("alert")).toContainText("paused");
  await button(organiser, "Resume").click();
  await expect(spectator.getByRole("timer")).toContainText(/Time left 04:5/);

  await manage(organiser, "Teams");
  await button(organiser, "Add a team").click();
  await named(organiser, "Name").fill("Late Newts");
  await named(organiser, "Id").fill("newts");
  await named(organiser, "Status").selectOption("unranked");
  await button(organiser, "Save").click();
  expect(await passwordOn(organiser, "Late Newts")).toMatch(/^\S{8,}$/);
  await expect(row(spectator, "Late Newts")).toContainText("guest");
  await button(organiser, "Hide").click();
  await button(organiser, "Edit =Herons").click();
  await named(organiser, "Status").selectOption("disqualified");
  await look(organiser, "team");
  await button(organiser, "Save").click();
  await button(organiser, "Apply the changes").click();
  await expect(spectator.locator(".board tbody .team bdi")).toHaveText(["Overflowing Otters", "Late Newts"]);
  await look(organiser, "teams");
}

async function freeze({ organiser, team, spectator }: People) {
  await act(organiser, "Freeze now");
  await expect(spectator.getByText("frozen since")).toBeVisible();
  await submit(team, "B", RIGHT, "Accepted");
  await button(organiser, "Extend").click();
  await expect(spectator.getByRole("timer")).toContainText(/Time left 05:/);
  await expect(cell(spectator, "Otters", 1)).toContainText("0 + 1 tries");
  await expect(row(spectator, "Otters").locator(".solved")).toHaveText("1");
  await spectator.getByRole("button", { name: "Overflowing Otters" }).click();
  await expect(named(spectator, "History").locator("tbody tr")).toHaveText([/Wrong/, /Wrong/, /Accepted/, /Pending/]);
  await look(spectator, "history");
  await button(spectator, "Close").click();
  await tab(team, "Scoreboard");
  await expect(cell(team, "Otters", 1)).toHaveAccessibleName(/solved.*hidden from others/);
  await expect(row(team, "Otters").locator(".solved")).toHaveText("2");
  await look(team, "own-frozen");
}

async function finish({ organiser, jury, team, spectator }: People) {
  const penalty = await row(team, "Otters").locator(".penalty").innerText();
  await tab(team, "Clarifications");
  await named(team, "Question").fill("When is the ceremony?");
  await button(team, "Send question").click();
  await expect(team.getByText("Waiting for an answer")).toBeVisible();
  await button(organiser, "End now").click();
  await button(organiser, "Finalise").click();
  await expect(organiser.getByRole("alert")).toContainText("unanswered questions: 1");
  await tab(jury, "Clarifications");
  await named(jury, "Answer").fill("At six.");
  await button(jury, "Send answer").click();
  await expect(team.getByText("At six.", { exact: true })).toBeVisible();
  await expect(cell(spectator, "Otters", 1)).toContainText("0 + 1 tries");
  await button(organiser, "Thaw").click();
  await expect(spectator.getByRole("timer")).toContainText("Provisional");
  await expect(row(spectator, "Otters").locator(".figure")).toHaveText(["2", penalty]);
  await button(organiser, "Finalise").click();
  await expect(spectator.getByText("These results are final")).toBeVisible();
  await expect(spectator.getByTitle("gold medal")).toHaveText("1");

  await submit(team, "B", WRONG, "Wrong answer");
  await expect(named(team, "Your solution")).toContainText("practice");
  await expect(cell(spectator, "Otters", 1)).toHaveText(/★ \d+\s*1 try/);
  await tab(jury, "Audit log");
  await expect(named(jury, "Audit log")).toContainText(/finalise.*thaw.*extend.*freeze.*balloon.*start.*create/s);
}

async function tidy({ organiser, spectator }: People) {
  await link(organiser, "Clone").click();
  await named(organiser, "Name").fill("Harbour Cup II");
  await named(organiser, "Start").fill("2099-01-09T09:00");
  await organiser.getByLabel("Copy its 3 teams").check();
  await button(organiser, "Clone contest").click();
  await manage(organiser, "Teams");
  await expect(organiser.getByRole("heading", { name: "3 teams" })).toBeVisible();
  await link(organiser, "Contests").click();
  await link(organiser, "Harbour Cup").click();
  await act(organiser, "Reopen");
  await button(organiser, "Delete contest").click();
  await expect(organiser.getByRole("link", { name: "Harbour Cup" })).toHaveText(["Harbour Cup II"]);
  await expect(spectator.getByRole("heading", { level: 1 })).toContainText("There is no contest");
}

test("a whole contest as organiser, jury, team and spectator", async ({ server, visitor }) => {
  test.setTimeout(900_000);
  server.removeContest();
  server.problem("greet", "Greetings");
  server.problem("wave", "Wave Back");
  await server.start();
  server.init();
  const people = {
    organiser: await visitor(),
    jury: await visitor(),
    team: await visitor(),
    spectator: await visitor(),
  };
  await people.organiser.goto(server.url);
  await signIn(people.organiser, "admin");
  for (const step of [create, admit, start, solve, intervene, freeze, finish, tidy])
    await test.step(step.name, () => step(people, server.url));
});
