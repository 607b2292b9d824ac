// What the scripts in this directory share: seeded numbers, and requests to the contest `big` of
// the server at GAVEL_URL. ../scoreboards.rs starts that server.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";

const URL = process.env.GAVEL_URL ?? "";
const TIMEOUT_MS = 60_000;

export const connect = () => new WebSocket(`${URL.replace("http", "ws")}/ws`);

/** Returns a generator of numbers from 0 to 1 (Mulberry32). @param {number} seed */
export function seeded(seed) {
  return () => {
    seed = (seed + 0x6d2b79f5) | 0;
    let mixed = Math.imul(seed ^ (seed >>> 15), seed | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** @param {string} path @param {object} [body] */
export async function request(path, body) {
  const post = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  const response = await fetch(`${URL}/api/v1/${path}`, body && post);
  assert(response.ok, `${path}: ${response.status}`);
  return response.json();
}

/**
 * Submits a right or a wrong program and returns its id.
 * @param {number} team @param {number} problem @param {boolean} isRight
 * @returns {Promise<string>}
 */
export async function submit(team, problem, isRight) {
  const source = isRight ? "echo 1" : "echo 0";
  const body = { contest: "big", team: `t${team}`, problem: `p${problem}`, language: "bash", source };
  return (await request("submissions", body)).id;
}

/** @param {() => boolean | Promise<boolean>} holds @param {() => void} explain */
export async function until(holds, explain) {
  const deadline = Date.now() + TIMEOUT_MS;
  while (!(await holds())) {
    if (Date.now() > deadline) {
      explain();
      assert.fail("timed out");
    }
    await sleep(10);
  }
}

/** Waits until a submission has its verdict. @param {string} id */
export async function judged(id) {
  const isDone = async () => (await request(`submissions/${id}`)).status === "done";
  await until(isDone, () => assert.fail(`${id} has no verdict`));
}

/**
 * Waits until a client's standings equal those from HTTP with no submission pending. `seq` may
 * differ, because it also counts events that change no row.
 * @param {import("../../../../deploy/examples/scoreboard_client.mjs").BoardTopic} topic
 * @param {() => object | undefined} standings
 */
export async function equalsHttp(topic, standings) {
  const query = Object.entries(topic).filter(([name]) => ["view", "from", "to", "team"].includes(name));
  const path = `contests/big/scoreboard?${query.map((pair) => pair.join("=")).join("&")}`;
  let expected = {};
  const isSettled = async () => {
    expected = { ...(await request(path)), seq: 0 };
    return !/"numPending":[1-9]/.test(JSON.stringify(expected));
  };
  const actual = () => ({ ...standings(), seq: 0 });
  await until(
    async () => (await isSettled()) && isDeepStrictEqual(actual(), expected),
    () => assert.deepEqual(actual(), expected),
  );
}
