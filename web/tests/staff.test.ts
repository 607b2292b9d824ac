import { button, expect, link, look, named, signIn, test } from "./fixtures";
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
  await page.getByRole("row", { name: "Otters" }).getByRole("link").click();
  await expect(page.locator("mark")).toHaveText(["Goodbye", /Hello/]);
  await expect(named(page, "Submission")).toContainText("exit code 0");
  await look(page, "jury");
  await named(page, "Filter by team").selectOption("herons");
  await expect(page.locator("tbody tr")).toHaveText([/Herons/]);
});

test("an administrator watches the system, and makes a tenant and a key", async ({ page, server, request }) => {
  page.on("dialog", (dialog) => dialog.accept());
  await server.start();
  server.close();
  await page.goto(`${server.url}/system`);
  await signIn(page, "admin", "not the password");
  await expect(page.getByRole("alert")).toContainText("password");
  await look(page, "sign-in");
  await signIn(page, "admin");
  await expect(named(page, "Actors")).toContainText("scheduler");
  await named(page, "Name of a new tenant").fill("acme");
  await button(page, "Add tenant").click();
  await named(page, "Name of a new key").fill("backend");
  await named(page, "Tenant of the key").selectOption("acme");
  await button(page, "Create key").click();
  const headers = { Authorization: `Bearer ${await page.locator("pre").textContent()}` };
  const whoami = async () => (await request.get(`${server.url}/api/v1/whoami`, { headers })).json();
  expect(await whoami()).toMatchObject({ tenant: "acme" });
  await look(page, "system");
  await page.getByRole("row", { name: "backend" }).getByRole("button").click();
  await expect.poll(whoami).toMatchObject({ code: "unauthorized" });
});
