import { defineConfig } from "@playwright/test";

// CI runs these for every commit, and the other files in a shard.
const CONTESTS = "{contest,contestant,olympiad,scoreboard,spectator,texts}.test.ts";
const FIREFOX = "firefox.test.ts";

export default defineConfig({
  testDir: "tests",
  // Each server pins programs to CPUs without coordinating with other servers.
  workers: 1,
  timeout: 180_000,
  expect: { timeout: 20_000 },
  forbidOnly: true,
  retries: 0,
  reporter: "list",
  projects: [
    { name: "contests", testMatch: CONTESTS },
    { name: "features", testMatch: "*.test.ts", testIgnore: [CONTESTS, FIREFOX] },
    { name: "firefox", testMatch: FIREFOX },
    { name: "bench", testMatch: "*.bench.ts" },
  ],
  use: {
    actionTimeout: 20_000,
    viewport: { width: 1280, height: 800 },
    permissions: ["notifications"],
    ignoreHTTPSErrors: true,
    screenshot: "only-on-failure",
    launchOptions: {
      executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium",
      chromiumSandbox: process.getuid?.() !== 0,
      args: ["--host-resolver-rules=MAP *.test 127.0.0.1", "--no-proxy-server"],
    },
  },
});
