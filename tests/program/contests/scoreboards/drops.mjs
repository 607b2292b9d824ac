// Drops the connections of several clients at random messages while teams submit. Each client has
// two scoreboards and several submissions on one socket. After every round, each scoreboard must
// equal the one from HTTP, and each submission's events must be complete.
//
//   node drops.mjs SEED TEAMS PROBLEMS ROUNDS
import assert from "node:assert/strict";
import { GavelFeed } from "../../../../deploy/examples/scoreboard_client.mjs";
import { connect, equalsHttp, judged, seeded, submit, until } from "./contest.mjs";

/** @typedef {import("../../../../deploy/examples/scoreboard_client.mjs").BoardTopic} BoardTopic */

const [seed, teams, problems, rounds] = process.argv.slice(2).map(Number);
const DROP_SHARE = 0.12;
const SUBMISSIONS_PER_ROUND = 4;
const seen = { drops: 0, dropsBetweenPieces: 0, resumedWithDelta: 0, removals: 0 };

/**
 * Returns a `connect` whose sockets fail at random. A failed socket loses the message at which it
 * fails and all later ones. With `isReleased`, subscriptions are rewritten to those of a client of
 * version 0.1.0, which resumes every topic with the highest number that it has seen.
 * @param {() => number} random @param {boolean} isReleased
 */
function unreliable(random, isReleased) {
  let highest = 0;
  const subscribed = new Set();
  return () => {
    const socket = connect();
    const send = socket.send.bind(socket);
    socket.send = (/** @type {string} */ text) => {
      const { type, payload } = JSON.parse(text);
      const key = payload.submissionId ?? payload.view;
      const isResumed = isReleased && type === "subscribe" && subscribed.has(key);
      subscribed.add(key);
      send(isResumed ? JSON.stringify({ type, payload: { ...payload, cursor: undefined, since: highest } }) : text);
    };
    let [isBroken, isBetweenPieces, hasBoard] = [false, false, false];
    // This listener is added before the client's, so it can hide a message from the client.
    socket.addEventListener("message", (event) => {
      if (!isBroken && random() < DROP_SHARE) {
        isBroken = true;
        seen.drops += 1;
        seen.dropsBetweenPieces += Number(isBetweenPieces);
        // The closing handshake takes a second, which a broken network would skip.
        socket.dispatchEvent(new Event("close"));
      }
      if (isBroken) return event.stopImmediatePropagation();
      const { type, seq, payload } = JSON.parse(event.data);
      highest = Math.max(highest, seq);
      isBetweenPieces = Boolean(payload.more);
      seen.removals += payload.removed?.length ?? 0;
      seen.resumedWithDelta += Number(!hasBoard && payload.kind === "delta" && payload.rows.length > 0);
      hasBoard ||= type === "scoreboard";
    });
    return socket;
  };
}

/** @param {Partial<BoardTopic>} options @param {number} index */
function client(options, index) {
  const isReleased = index === 0;
  const onProblem = (/** @type {object} */ message) => assert.fail(JSON.stringify(message));
  // No timeout may repair a scoreboard by reconnecting.
  const settings = { onProblem, retryMs: 5, idleMs: 3_600_000 };
  const feed = new GavelFeed(unreliable(seeded(seed * 100 + index), isReleased), settings);
  const boards = /** @type {const} */ (["public", "jury"]).map((view) => {
    /** @type {{ topic: BoardTopic, standings?: object }} */
    const board = { topic: { contestId: "big", view, ...options } };
    feed.scoreboard(board.topic, (standings) => (board.standings = standings));
    return board;
  });
  return { feed, boards, isReleased };
}

/** @param {ReturnType<typeof client>} client @param {string} id */
async function follow({ feed, isReleased }, id) {
  /** @type {string[]} */
  const types = [];
  feed.submission(id, ({ type }) => types.push(type));
  await until(
    () => types.includes("verdict"),
    () => assert.fail(`${id} has only ${types}`),
  );
  // A released client loses progress events if it fails before the server reads its subscription.
  if (isReleased) return;
  const always = types.filter((type) => type !== "compiled");
  assert.deepEqual(always, ["submission_queued", "judging_started", "run_judged", "verdict"]);
}

const random = seeded(seed);
const below = (/** @type {number} */ count) => Math.floor(random() * count);
const clients = [
  {},
  {},
  { pieceBytes: 16384 },
  { to: 5 },
  { from: 3, to: 12, team: `t${below(teams)}` },
  { from: 10, to: 70, team: `t${below(teams)}`, pieceBytes: 16384 },
  { from: teams - 5 },
].map(client);
for (let round = 0; round < rounds; round += 1) {
  const followed = [];
  for (let count = 0; count < SUBMISSIONS_PER_ROUND; count += 1) {
    // The same few teams submit often, so that they overtake each other.
    const id = await submit(below(random() < 0.5 ? 8 : teams), below(problems), random() < 0.7);
    followed.push(judged(id), ...clients.map((one) => follow(one, id)));
  }
  await Promise.all(followed);
  for (const board of clients.flatMap((one) => one.boards)) await equalsHttp(board.topic, () => board.standings);
}
for (const { feed } of clients) feed.close();
console.log(JSON.stringify(seen));
for (const [what, count] of Object.entries(seen)) assert(count > 0, `the run had no ${what}`);
