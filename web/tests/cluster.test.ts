import type { Schemas } from "../src/server/api";
import { button, expect, look, named, test } from "./fixtures";

type Member = Schemas["MemberView"];
const member = (role: Member["role"], name: string): Member => ({
  role,
  name,
  version: "0.3.0",
  protocol: 2,
  silentMs: 0,
  state: "ready",
  drained: false,
});

// These tests have no broker, so the cluster's responses are simulated.
test("an operator sees a cluster, and drains, resumes and removes members", async ({ page, server }) => {
  const host = { ...member("judgehost", "j1"), slots: 4, running: [], languages: ["c", "python3"] };
  const cluster: Schemas["ClusterView"] = {
    name: "g1",
    broker: "up",
    leads: true,
    members: [{ ...member("gateway", "g1"), status: { lagMs: 12 } }, host],
    absent: [{ role: "gateway", name: "g2", drained: false }],
    warnings: ["gateway g2: it is absent; start it or remove it"],
  };
  const questions: string[] = [];
  page.on("dialog", (dialog) => (questions.push(dialog.message()), dialog.accept()));
  await server.start();
  const system = await server.ask<object>("/api/v1/system");
  await page.route("**/api/v1/system", (route) => route.fulfill({ json: { ...system, cluster } }));
  await page.route(/\/cluster\/members\/j1\/(drain|resume)\?role=judgehost$/, (route) => {
    host.drained = route.request().url().includes("/drain");
    host.state = host.drained ? "drained" : "ready";
    return route.fulfill({ json: {} });
  });
  await page.goto(`${server.url}/system`);
  await expect(named(page, "Needs attention")).toContainText("gateway g2: it is absent");
  await expect(page.getByRole("row", { name: "g1 gateway" })).toContainText("12 ms");
  await page.getByText("2 languages", { exact: true }).click();
  await expect(page.getByText("c, python3")).toBeVisible();
  await button(page, "Drain judgehost j1").click();
  await expect(page.getByRole("row", { name: "j1 judgehost" })).toContainText("drained");
  expect(questions).toEqual(["No other judgehost is ready. Submissions will wait. Drain j1?"]);
  await look(page, "cluster");
  await button(page, "Resume judgehost j1").click();
  await expect(page.getByRole("row", { name: "j1 judgehost" })).toContainText("ready");
  await button(page, "Remove gateway g2").click();
  await expect(page.getByRole("alert")).toContainText("not part of a cluster");
});
