/** A `gavel serve` process for one test. */
import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";

export const GAVEL = resolve(process.env.GAVEL ?? "../target/debug/gavel");
export const PASSWORD = "correct horse";
export const RIGHT = 'print(f"Hello, {input()}!")';
export const WRONG = 'print("Goodbye")';

export class Server {
  readonly dir = mkdtempSync(join(tmpdir(), "gavel-page-"));
  url = "http://127.0.0.1:0";
  settings = [
    "languages.only=python3,c",
    "admission.user_bucket.burst=100000",
    "admission.address_bucket.burst=100000",
  ];
  #key?: string;
  #child?: ChildProcess;

  constructor() {
    this.contest();
  }

  write(name: string, text: string) {
    mkdirSync(dirname(join(this.dir, name)), { recursive: true });
    writeFileSync(join(this.dir, name), text);
  }

  /** The contest `cup` of the built-in problems, with these changes. */
  contest(changes: object = {}) {
    const teams = ["Otters", "Herons", "Badgers", "Moths", "Newts"].map((name, at) => ({
      id: name.toLowerCase(),
      name,
      organization: at % 2 ? "Miramar College" : "University of Kessel",
    }));
    const problems = [
      { id: "hello", rgb: "#e6194b" },
      { id: "coins", rgb: "#ffe119" },
      { id: "pebbles", rgb: "#4363d8" },
    ];
    const contest = {
      id: "cup",
      name: "Winter Cup",
      start_time: "now-0:56:00",
      duration: "5:00:00",
      problems,
      teams,
      ...changes,
    };
    this.write(`contests/${contest.id}.yaml`, JSON.stringify(contest));
  }

  removeContest() {
    rmSync(join(this.dir, "contests/cup.yaml"));
  }

  /** Creates a problem like `hello`. Custom problems replace the built-in ones. */
  problem(id: string, name = id, statement = "Greet.", input = "Ada") {
    const write = (path: string, text: string) => this.write(`testdata/problems/${id}/${path}`, text);
    write("problem.yaml", JSON.stringify({ problem_format_version: "2025-09", name, limits: { time_limit: 2 } }));
    write("statement/problem.en.md", statement);
    for (const group of ["sample", "secret"]) {
      write(`data/${group}/1.in`, `${input}\n`);
      write(`data/${group}/1.ans`, `Hello, ${input}!\n`);
    }
  }

  command(...words: string[]) {
    return execFileSync(GAVEL, words, {
      cwd: this.dir,
      encoding: "utf8",
      stdio: "pipe",
      timeout: 100_000,
      env: { GAVEL_URL: this.url },
    });
  }

  /** Creates only the account `admin`. */
  init() {
    this.write("password", PASSWORD);
    this.command("admin", "init");
    this.command("admin", "password", "admin", "--password-file", "password");
  }

  /** Creates the accounts `admin`, `otters`, `herons` and `judge`. */
  close() {
    const admin = (line: string) => this.command("admin", ...line.split(" ")).trim();
    this.init();
    for (const user of ["otters --team otters", "herons --team herons", "judge --judge-of cup"])
      admin(`user add ${user}`);
    for (const user of ["otters", "herons", "judge"]) admin(`password ${user} --password-file password`);
    this.#key = admin("key add --role operator");
  }

  /** Creates the tenant `acme`, with the admin `acme/ada` and the user `acme/bob`. */
  addTenant() {
    this.command("admin", "tenant", "add", "acme");
    this.command("admin", "user", "add", "acme/ada", "--role", "admin", "--password-file", "password");
    this.command("admin", "user", "add", "acme/bob", "--password-file", "password");
  }

  /** Starts the server, on its previous port if it had one. */
  async start() {
    const flags = [
      "--listen",
      new URL(this.url).host,
      "--contests",
      "contests",
      ...this.settings.flatMap((one) => ["--set", one]),
    ];
    const { PATH, GAVEL_HTTP_PAGE } = process.env;
    const log = join(this.dir, "log");
    const child = (this.#child = spawn(GAVEL, ["serve", ...flags], {
      cwd: this.dir,
      env: { PATH, GAVEL_HTTP_PAGE },
      stdio: ["ignore", "pipe", openSync(log, "a")],
    }));
    const output = await Promise.race([once(child.stdout ?? child, "data"), once(child, "exit")]);
    const url = /http:\S+/.exec(String(output));
    if (!url) throw new Error(readFileSync(log, "utf8"));
    this.url = url[0];
  }

  signal(signal: NodeJS.Signals) {
    this.#child?.kill(signal);
  }

  async kill() {
    if (this.#child?.kill("SIGKILL")) await once(this.#child, "exit");
  }

  async remove() {
    await this.kill();
    rmSync(this.dir, { recursive: true });
  }

  /** Sends an API request as an operator. */
  async ask<T>(path: string, body?: object, method = body ? "POST" : "GET"): Promise<T> {
    const headers = {
      "Content-Type": "application/json",
      Connection: "close",
      ...(this.#key && { Authorization: `Bearer ${this.#key}` }),
    };
    const response = await fetch(this.url + path, {
      method,
      headers,
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(await response.text());
    return (response.status === 204 ? undefined : response.json()) as T;
  }

  async submit(team: string, source: string, problem = "hello", language = "python3") {
    return (await this.ask<{ id: string }>("/api/v1/submissions", { contest: "cup", team, problem, language, source }))
      .id;
  }
}
