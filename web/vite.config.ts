import { svelte } from "@sveltejs/vite-plugin-svelte";
import { existsSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { gzipSync } from "node:zlib";
import { defineConfig, type Plugin } from "vite";

/** Returns the licence of each library in the bundle. */
function notices(modules: Iterable<string>): string {
  const roots = new Set([...modules].flatMap((id) => /node_modules\/(@[^/]+\/)?[^/]+/.exec(id)?.[0] ?? []));
  const texts = (root: string) =>
    readdirSync(root)
      .filter((name) => /^licen[cs]e/i.test(name))
      .map((name) => readFileSync(`${root}/${name}`, "utf8"));
  return [...roots, "node_modules/@fontsource/stix-two-math"]
    .sort()
    .flatMap((root) => [root.replace("node_modules/", "==== "), ...texts(root)])
    .join("\n\n");
}

/** Writes the licence file and gzips the assets for embedding in the binary. */
const forTheBinary: Plugin = {
  name: "for-the-binary",
  writeBundle() {
    writeFileSync("dist/assets/licences.txt", notices(this.getModuleIds()));
    for (const path of readdirSync("dist/assets").map((name) => `dist/assets/${name}`)) {
      writeFileSync(`${path}.gz`, gzipSync(readFileSync(path), { level: 9 }));
      rmSync(path);
    }
  },
};

/** Forces a rebuild: cargo detects changes to embedded files, but not their first appearance. */
const triggerCargoRebuild: Plugin = {
  name: "trigger-cargo-rebuild",
  writeBundle() {
    if (existsSync("../api/build.rs")) utimesSync("../api/build.rs", new Date(), new Date());
  },
};

const server = process.env.GAVEL_URL ?? "http://127.0.0.1:8080";

export default defineConfig({
  plugins: [svelte(), forTheBinary, !existsSync("dist/index.html") && triggerCargoRebuild],
  resolve: { alias: { "gavel-client": resolve("../clients/typescript/src/index.ts") } },
  html: { cspNonce: "NONCE" },
  build: { target: "es2022", reportCompressedSize: false, modulePreload: { polyfill: false } },
  server: {
    fs: { allow: [".", "../clients/typescript/src"] },
    proxy: { "/api": server, "/ws": { target: server, ws: true } },
  },
});
