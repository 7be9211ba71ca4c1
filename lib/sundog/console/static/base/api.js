// The web API: the session, the clusters as the event stream tells them, and operations.
import { redraw } from "./dom.js";
import { t } from "./language.js";

const RECONNECT_MS = 2000;
// The console sends an event at least every five seconds.
const SILENCE_MS = 15000;

/** `user` stays when a session has `ended`, so that the page and its forms stay too. */
export const session = { user: null, csrf: "", rights: {}, ended: false, logins: ["password"] };
export const live = { clusters: new Map(), loaded: false, connected: true };
let stream, retry, silence;

// Only the first request after a key or a click counts as use, so that a page left open lets its session end.
let used = true;
for (const type of ["keydown", "pointerdown"]) addEventListener(type, () => { used = true; }, true);
// The user may have logged in again in another tab.
addEventListener("focus", () => session.ended && connect());
// A browser opens six connections to a host for all its tabs, so a hidden tab gives up its stream.
document.addEventListener("visibilitychange", () => {
  hangUp();
  if (document.hidden || !session.user) return;
  expectWithin(RECONNECT_MS);
  connect();
});

/** Never throws: every failure is {ok: false, error, remedy}. */
export async function call(method, path, body) {
  const { csrf } = session;
  const headers = { "Content-Type": "application/json", "X-CSRF-Token": csrf, ...!used && { "X-Background": "1" } };
  used = false;
  try {
    const response = await fetch(`/api/v1/${path}`, { method, headers, body: JSON.stringify(body) });
    const answer = await response.json();
    if (response.status === 403 && answer.error?.includes("X-CSRF-Token")) reconnect();
    if (response.status === 401 && csrf === session.csrf) {
      Object.assign(session, { ended: true, logins: answer.logins ?? session.logins });
      hangUp();
      if (path !== "session") return { ok: false, error: t("The session had ended, so this was not done. Try again.") };
    }
    return { ok: response.ok, ...answer };
  } catch {
    return { ok: false, error: t("The console does not answer."), remedy: "svcs -x sundog/console" };
  } finally {
    redraw();
  }
}

export const ask = (cluster, op, words = {}) => call("POST", `clusters/${encodeURIComponent(cluster)}/${op}`, words);

export async function logIn(user, password) {
  const answer = await call("POST", "session", { user, password });
  if (answer.ok) begin(answer);
  return answer;
}

export async function logOut() {
  const answer = await call("DELETE", "session");
  if (!answer.ok && !session.ended) return;
  sessionStorage.clear();
  location.reload();
}

/** Takes up the session that the browser has, if it has one. */
export async function connect() {
  const answer = await call("GET", "session");
  live.connected = answer.ok || session.ended;
  if (answer.ok) begin(answer);
  else if (!session.ended) reconnect();
}

function reconnect() {
  clearTimeout(retry);
  retry = setTimeout(connect, RECONNECT_MS);
}

function begin({ user, csrf, rights }) {
  // Another user must not see what was fetched for the last one.
  if (session.user && session.user !== user) return location.reload();
  Object.assign(session, { user, csrf, rights, ended: false });
  hangUp();
  if (document.hidden) return;
  expectWithin(SILENCE_MS);
  stream = new EventSource("/api/v1/events");
  stream.addEventListener("cluster", (event) => take(JSON.parse(event.data)));
  for (const name of ["cluster", "alive"]) stream.addEventListener(name, () => expectWithin(SILENCE_MS));
  stream.addEventListener("ended", () => { stream.close(); connect(); });
  stream.onopen = () => { live.connected = true; setTimeout(() => { live.loaded = true; redraw(); }, RECONNECT_MS); };
  stream.onerror = lost;
}

/** A host without power closes no connection, and EventSource has no time-out. */
function expectWithin(ms) {
  clearTimeout(silence);
  silence = setTimeout(lost, ms);
}

function hangUp() {
  clearTimeout(silence);
  stream?.close();
}

function lost() {
  hangUp();
  live.connected = false;
  reconnect();
  redraw();
}

async function take(cluster) {
  const before = live.clusters.get(cluster.name);
  live.clusters.set(cluster.name, cluster);
  redraw();
  // Rights come from the cluster, so they are unknown while it does not answer.
  if (cluster.reachable && (before?.reachable === false || !session.rights[cluster.name])) {
    session.rights = (await call("GET", "session")).rights ?? session.rights;
  }
}

/** Only decides what is offered; the coordinator enforces the rights. */
export function may(cluster, right, group) {
  const rights = session.rights[cluster.name] ?? {};
  return Boolean(rights[right] || (right !== "configure" && rights.groups?.includes(group)));
}
