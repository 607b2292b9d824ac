// Adds the list of files that may be served to the project's own configuration of Vite.
import { readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { loadConfigFromFile, mergeConfig } from "vite";

export default async (environment) => {
  // The last two arguments name this file.
  const given = process.argv.slice(2, -2).flatMap((it) => it.split("="));
  const file = given.find((_, at) => ["-c", "--config"].includes(given[at - 1]));
  const isFolder = (it) => statSync(it, { throwIfNoEntry: false })?.isDirectory();
  const root = given.find((it, at) => !given[at - 1]?.startsWith("-") && isFolder(it));
  const own = await loadConfigFromFile(environment, file, resolve(root ?? "."));
  const allow = JSON.parse(readFileSync("/work/node_modules/.gavel/allowed.json", "utf8"));
  return mergeConfig(own?.config ?? {}, { server: { fs: { allow } } });
};
