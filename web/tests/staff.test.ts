import { button, expect, link, look, named, passwordOn, signIn, test, trySignIn } from "./fixtures";
import { WRONG } from "./server";

test("the jury sees submissions come, where outputs differ, and transcripts", async ({ page, server }) => {
  await server.start();
  server.close();
  await page.goto(`${server.url}/contests/cup`);
  await signIn(page, "judge");
  await link(page, "Jury").click();
  await expect(page.getByText("No submissions yet")).toBeVisible();
  await server.submit("otters", WRONG);
  await server.submit("herons", "input(); print('! 99')", "coins");
  await page.getByRole("row", { name: "Herons" }).getByRole("link").click();
  await expect(named(page, "Submission")).toContainText("> ! 99");
  await page.goBack();
  await page.getByRole("row", { name: "Otters" }).getByRole("link").click();
  await expect(page.locator("mark")).toHaveText(["Goodbye", /Hello/]);
  await expect(named(page, "Submission")).toContainText("exit code 0");
  await look(page, "jury");
  await page.goBack();
  await named(page, "Filter by team").selectOption("herons");
  await expect(page.locator("tbody tr")).toHaveText([/Herons/]);
});

test("the system page shows a background task while it keeps failing", async ({ page, server }) => {
  server.settings.push("debug.faults=true");
  await server.start();
  const pass = (fails: boolean) => server.ask("/api/v1/system/faults", { task: "erasures", fails });
  for (let count = 0; count < 5; count++) await pass(true);
  await page.goto(`${server.url}/system`);
  const concern = page.getByText("Background task erasures");
  await expect(concern).toBeVisible();
  await expect(named(page, "Needs attention")).toContainText(/failed \d+ times; injected failure/);
  await look(page, "failing-task");
  await pass(false);
  await expect(concern).toBeHidden();
});

test("an administrator watches the system, and makes a tenant and a key", async ({ page, server, request }) => {
  page.on("dialog", (dialog) => dialog.accept());
  server.write("contests/broken.yaml", "start_time: soon");
  await server.start();
  server.close();
  await page.goto(`${server.url}/system`);
  await trySignIn(page, "admin", "not the password");
  await expect(page.getByRole("alert")).toContainText("password");
  await look(page, "sign-in");
  await signIn(page, "admin");
  await expect(named(page, "Needs attention")).toContainText("Contest file broken.yaml");
  await expect(named(page, "Pools")).toContainText("healthy");
  await page.getByText(/All \d+ actors are healthy/).click();
  await expect(named(page, "Actors")).toContainText("scheduler");
  await named(page, "Name of a new tenant").fill("acme");
  await button(page, "Add tenant").click();
  await named(page, "Name of a new key").fill("backend");
  await named(page, "Tenant of the key").selectOption("acme");
  await button(page, "Create key").click();
  const headers = { Authorization: `Bearer ${await page.locator("pre").textContent()}` };
  const whoami = async () => (await request.get(`${server.loopbackUrl}/api/v1/whoami`, { headers })).json();
  expect(await whoami()).toMatchObject({ tenant: "acme" });
  await look(page, "system");
  await page.getByRole("row", { name: "backend" }).getByRole("button").click();
  await expect.poll(whoami).toMatchObject({ code: "unauthorized" });
});

test("a tenant's admin creates, changes, disables and removes an account", async ({ page, server, visitor }) => {
  page.on("dialog", (dialog) => dialog.accept());
  server.contest({ tenant: "acme", public: true });
  await server.start();
  server.close();
  server.addTenant();
  await page.goto(`${server.url}/system?accounts`);
  await signIn(page, "ada");
  await expect(named(page, "Accounts").getByRole("button")).toHaveText(["ada", "bob"]);
  await button(page, "New account").click();
  await named(page, "Name").fill("not a name");
  await named(page, "Role").selectOption("team");
  await named(page, "Team id").fill("moths");
  await button(page, "Create account").click();
  await expect(page.getByRole("alert")).toContainText("name");
  await look(page, "account");
  await named(page, "Name").fill("mia");
  await button(page, "Create account").click();
  const first = await passwordOn(page, "Moths");
  await look(page, "accounts");

  const mia = await visitor();
  await mia.goto(server.url);
  await signIn(mia, "mia", first);
  await expect(mia.getByRole("banner")).toContainText("Moths");
  await button(page, "Edit mia").click();
  await button(page, "Disable").click();
  await expect(page.getByRole("row", { name: "mia" })).toContainText("disabled");
  await mia.reload();
  await trySignIn(mia, "mia", first);
  await expect(mia.getByRole("alert")).toBeVisible();
  await button(page, "Edit mia").click();
  await button(page, "Enable").click();
  await expect(page.getByRole("row", { name: "mia" })).not.toContainText("disabled");
  await button(page, "Edit mia").click();
  await named(page, "Role").selectOption("judge");
  await page.getByLabel("Winter Cup").check();
  await button(page, "Save").click();
  await expect(page.getByRole("row", { name: "mia" })).toContainText(/judge\s*Winter Cup/);
  await button(page, "Edit mia").click();
  await button(page, "Reset password").click();
  await expect.poll(() => passwordOn(page, "mia")).not.toBe(first);
  await mia.goto(`${server.url}/contests/cup`);
  await signIn(mia, "mia", await passwordOn(page, "mia"));
  await expect(link(mia, "Balloons")).toBeVisible();
  await expect(link(mia, "Manage")).toHaveCount(0);

  await button(page, "Edit mia").click();
  await button(page, "Remove").click();
  await expect(named(page, "Accounts").getByRole("button")).toHaveText(["ada", "bob"]);
  await named(page, "Search accounts").fill("BOB");
  await expect(named(page, "Accounts").getByRole("button")).toHaveText(["bob"]);
  await link(page, "Audit log").click();
  await expect(named(page, "Audit log")).toContainText(
    /user.remove.*user.password.*user.set.*user.enable.*user.disable/s,
  );
});
