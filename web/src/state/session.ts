/** Keeps the page in step with the session, which can expire, or change in another tab. */
import { flushSync } from "svelte";
import { forgetVisitor, upgradeDrafts } from "../editor/draft.svelte";
import { api, sentence, unwrap, type Schemas } from "../server/api";
import { live } from "../server/live.svelte";
import { mayLeave } from "./address.svelte";
import { me } from "./me.svelte";

/** Requests that fail within this many milliseconds share one check. */
const CHECK_DELAY = 200;
const tabs = new BroadcastChannel("gavel:session");
let hasLeft = false;
let pendingCheck: number | undefined;

/** Empties the page first, because the browser may keep it for its Back button. */
function leave(href?: string) {
  hasLeft = true;
  if (me.hasAccount) forgetVisitor();
  flushSync(() => (me.identity = undefined));
  if (href) location.assign(href);
  else location.reload();
}

export async function readIdentity() {
  const found = await unwrap(api.GET("/api/v1/whoami"));
  if (hasLeft) return;
  if (me.hasAccount && !found.user) return void (me.hasExpired = true);
  if (me.hasAccount && (found.user !== me.name || found.tenant !== me.identity?.tenant)) return leave();
  if (me.identity && !me.isOpen && (me.hasExpired || (found.user && !me.name))) live.restart();
  me.hasExpired = false;
  if (JSON.stringify(found) !== JSON.stringify(me.identity)) me.identity = found;
  upgradeDrafts();
}

function check() {
  if (!me.hasAccount || pendingCheck) return;
  pendingCheck = window.setTimeout(() => {
    pendingCheck = undefined;
    // The live connection reports an unreachable server.
    readIdentity().catch(() => {});
  }, CHECK_DELAY);
}

export const announceSignIn = () => tabs.postMessage("in");

/** Starts a session, and checks that the browser uses it. */
export async function signIn(body: Schemas["Login"]) {
  const expected = await unwrap(api.POST("/api/v1/session", { body }));
  const found = await unwrap(api.GET("/api/v1/whoami"));
  if (found.user === expected.user && found.tenant === expected.tenant) return;
  throw new Error(
    found.user
      ? `this browser is still signed in as ${found.user}. Close all its windows, and try again.`
      : "the password is right, but this browser did not keep the session. " +
          "Allow cookies for this site, and use its HTTPS address if it has one.",
  );
}

/** Ends the session, and returns the user for whom the server still takes this browser. */
async function endSession() {
  try {
    await unwrap(api.DELETE("/api/v1/session"));
    return (await unwrap(api.GET("/api/v1/whoami"))).user;
  } catch (cause) {
    throw new Error(`you may still be signed in, so try again. ${sentence(cause)}`, { cause });
  }
}

export async function signOut() {
  if (!mayLeave()) return;
  const user = await endSession();
  if (user) throw new Error(`you are still signed in as ${user}. Close all windows of this browser to sign out.`);
  tabs.postMessage("out");
  leave("/");
}

tabs.onmessage = ({ data }) => {
  if (!me.hasAccount) return;
  if (data === "out") leave();
  else readIdentity().catch(() => {});
};
addEventListener("focus", check);
addEventListener("pageshow", ({ persisted }) => persisted && !me.isOpen && leave());
live.onProbe = ({ user }) => (me.hasExpired ? user : user !== me.name) && check();
api.use({
  onResponse({ response }) {
    // The server treats an expired session as an anonymous visitor.
    if ([401, 403, 404].includes(response.status) && !me.hasExpired) check();
  },
});
