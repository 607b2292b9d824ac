// Marks the second build as CommonJS, and makes its types usable with any `target`.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";

writeFileSync("dist/cjs/package.json", '{ "type": "commonjs" }\n');
for (const name of readdirSync("dist/cjs").filter((it) => it.endsWith(".d.ts"))) {
  const types = readFileSync(`dist/cjs/${name}`, "utf8").replaceAll("#private;", "private _;");
  writeFileSync(`dist/cjs/${name}`, `/// <reference lib="es2022" />\n${types}`);
}
