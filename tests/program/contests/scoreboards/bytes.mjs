// Counts the bytes that a client of the whole scoreboard and a client of its first 50 rows receive
// while teams submit, and prints them as JSON.
//
//   node bytes.mjs SEED TEAMS PROBLEMS SUBMISSIONS
import assert from "node:assert/strict";
import { GavelFeed } from "../../../../deploy/examples/scoreboard_client.mjs";
import { connect, equalsHttp, judged, seeded, submit } from "./contest.mjs";

const [seed, teams, problems, submissions] = process.argv.slice(2).map(Number);

/** @param {object} range */
function watch(range) {
  const bytes = { snapshot: 0, deltas: 0 };
  const counting = () => {
    assert.equal(bytes.snapshot, 0, "reconnecting would distort the count");
    const socket = connect();
    socket.addEventListener("message", ({ data }) => {
      bytes[bytes.snapshot ? "deltas" : "snapshot"] += Buffer.byteLength(data);
    });
    return socket;
  };
  const [feed, topic] = [new GavelFeed(counting), { contestId: "big", ...range }];
  /** @type {object | undefined} */
  let standings;
  feed.scoreboard(topic, (newest) => (standings = newest));
  return { feed, bytes, settle: () => equalsHttp(topic, () => standings) };
}

const [all, first] = [watch({}), watch({ to: 50, team: `t${teams / 2}` })];
const settleBoth = () => Promise.all([all.settle(), first.settle()]);
await settleBoth();
const random = seeded(seed);
// Strong teams submit more often than weak ones, and easy problems get more submissions.
const skewed = (/** @type {number} */ count) => Math.floor(random() ** 2 * count);
for (let count = 0; count < submissions; count += 1) {
  await judged(await submit(skewed(teams), skewed(problems), random() < 0.5));
  // The server merges verdicts that follow a large update closely. Without this wait, the count
  // would depend on the speed of the machine.
  await settleBoth();
}
for (const one of [all, first]) one.feed.close();
console.log(JSON.stringify({ all: all.bytes, first: first.bytes }));
