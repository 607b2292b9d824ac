/**
 * A `gavel serve` process for one test. Browsers reach it under a host name over plain HTTP, as in
 * a school's lab. They treat only loopback addresses and HTTPS as secure, and behave differently
 * there.
 */
import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import * as http from "node:http";
import * as https from "node:https";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { text as readText } from "node:stream/consumers";

export const GAVEL = resolve(process.env.GAVEL ?? "../target/debug/gavel");
/** Only the tests' browsers resolve this name. */
export const HOST = "judge.test";
export const PASSWORD = "correct horse";
export const RIGHT = 'print(f"Hello, {input()}!")';
export const WRONG = 'print("Goodbye")';

export async function freePort() {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const { port } = probe.address() as AddressInfo;
  await once(probe.close(), "close");
  return port;
}

export class Server {
  readonly dir = mkdtempSync(join(tmpdir(), "gavel-page-"));
  /** Set it to `localhost` before the start for a secure context. */
  host = HOST;
  settings = [
    "languages.only=python3,c",
    "admission.user_bucket.burst=100000",
    "admission.address_bucket.burst=100000",
  ];
  #key?: string;
  #child?: ChildProcess;
  #scheme = "http";
  #hasAccounts = false;

  constructor(readonly port: number) {
    this.contest();
  }

  /** The address for browsers. */
  get url() {
    return `${this.#scheme}://${this.host}:${this.port}`;
  }

  /** The address for everything else, such as commands and Playwright's `request`. */
  get loopbackUrl() {
    return `${this.#scheme}://127.0.0.1:${this.port}`;
  }

  /** Serves HTTPS with a self-signed certificate. */
  useTls() {
    const request =
      `req -x509 -newkey rsa:2048 -nodes -subj /CN=${this.host} -keyout key.pem -out certificate.pem ` +
      `-addext subjectAltName=DNS:${this.host},IP:127.0.0.1 -addext basicConstraints=CA:FALSE`;
    execFileSync("openssl", request.split(" "), { cwd: this.dir, stdio: "pipe" });
    this.settings.push("http.tls.certificate=certificate.pem", "http.tls.key=key.pem");
    this.#scheme = "https";
  }

  write(name: string, text: string) {
    mkdirSync(dirname(join(this.dir, name)), { recursive: true });
    writeFileSync(join(this.dir, name), text);
  }

  /** The public contest `cup` of the built-in problems, with these changes. */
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
      public: true,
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
      env: { GAVEL_URL: this.loopbackUrl },
    });
  }

  /** Creates only the account `admin`. */
  init() {
    this.write("password", PASSWORD);
    this.command("admin", "init", "--data", "data");
    this.command("admin", "password", "admin", "--password-file", "password");
    this.#hasAccounts = true;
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

  async start() {
    // A server without accounts accepts no host name that it was not told.
    const origins = this.#hasAccounts || this.host === "localhost" ? [] : [`http.allowed_origins=${this.url}`];
    const flags = [
      "--listen",
      `127.0.0.1:${this.port}`,
      "--contests",
      "contests",
      ...[...origins, ...this.settings].flatMap((one) => ["--set", one]),
    ];
    const { PATH, GAVEL_HTTP_PAGE } = process.env;
    const log = join(this.dir, "log");
    const child = (this.#child = spawn(GAVEL, ["serve", ...flags], {
      cwd: this.dir,
      env: { PATH, GAVEL_HTTP_PAGE },
      stdio: ["ignore", "pipe", openSync(log, "a")],
    }));
    const output = await Promise.race([once(child.stdout ?? child, "data"), once(child, "exit")]);
    if (!String(output).includes(this.loopbackUrl)) throw new Error(readFileSync(log, "utf8"));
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
    // `fetch` cannot be given a certificate to trust.
    const url = this.loopbackUrl + path;
    const request =
      this.#scheme === "https"
        ? https.request(url, { method, headers, ca: readFileSync(join(this.dir, "certificate.pem")) })
        : http.request(url, { method, headers });
    const json = JSON.stringify(body) ?? "";
    request.setHeader("Content-Length", Buffer.byteLength(json)).end(json);
    const [response] = (await once(request, "response")) as [http.IncomingMessage];
    const content = await readText(response);
    if ((response.statusCode ?? 500) >= 300) throw new Error(content);
    return (response.statusCode === 204 ? undefined : JSON.parse(content)) as T;
  }

  async submit(team: string, source: string, problem = "hello", language = "python3") {
    return (await this.ask<{ id: string }>("/api/v1/submissions", { contest: "cup", team, problem, language, source }))
      .id;
  }
}
