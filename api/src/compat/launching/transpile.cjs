// Translates the TypeScript files of a directory without checking types, as tsx does.
/* eslint @typescript-eslint/no-require-imports: off -- `node -e` runs CommonJS. */
const fs = require("fs");
const path = require("path");

const [compiler, from, to, entry] = process.argv.slice(1);
const library = path.join(fs.realpathSync(compiler), "../../lib/typescript.js");
if (!fs.existsSync(library)) {
  // TypeScript 7 is a native program without that library.
  const flags = "--ignoreConfig --noCheck --target es2022 --module commonjs --pretty false".split(" ");
  const names = fs.readdirSync(from, { recursive: true }).map(String);
  for (const name of names.filter((it) => fs.statSync(path.join(from, it)).isFile())) {
    fs.mkdirSync(path.dirname(path.join(to, name)), { recursive: true });
    fs.writeFileSync(path.join(to, name), fs.readFileSync(path.join(from, name)));
  }
  const args = [compiler, ...flags, ...names.filter((it) => it.endsWith(".ts"))];
  process.exit(require("child_process").spawnSync(process.execPath, args, { cwd: to, stdio: [0, 2, 2] }).status ?? 1);
}
/** @type { typeof import("../../../../web/node_modules/typescript") } */
const ts = require(library);
const compilerOptions = { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.CommonJS, esModuleInterop: true };
const host = { getCurrentDirectory: () => from, getCanonicalFileName: String, getNewLine: () => "\n" };

for (const fileName of ts.sys.readDirectory(from)) {
  const copy = path.join(to, path.relative(from, fileName));
  fs.mkdirSync(path.dirname(copy), { recursive: true });
  if (!fs.existsSync(copy)) fs.writeFileSync(copy, fs.readFileSync(fileName));
  if (!/(?<!\.d)\.ts$/.test(fileName)) continue;
  const source = fs.readFileSync(fileName, "utf8");
  const result = ts.transpileModule(source, { compilerOptions, fileName, reportDiagnostics: true });
  const errors = ts.formatDiagnostics(result.diagnostics ?? [], host);
  if (errors && fileName === entry) {
    process.stderr.write(errors);
    process.exitCode = 1;
  }
  // An error in another file matters only if that file is imported.
  const code = errors ? "throw new SyntaxError(" + JSON.stringify(errors) + ");" : result.outputText;
  fs.writeFileSync(copy.replace(/ts$/, "js"), code);
}
