// The client of the web API: the session, the cluster states from the event stream, and operations.
import { redraw } from "./dom.js";
import { language, learnTranslations, onLanguageChange, t } from "./language.js";
import { closeStream, listen } from "./stream.js";

const RECONNECT_MS = 2000;
// The console sends an event every 5 s. A host without power, or a lost VPN, closes no connection.
const SILENCE_TIMEOUT_MS = 15000;

/** `user` is kept after a session has `ended`, so that the page and its forms are kept too. */
export const session = { user: null, csrf: "", rights: {}, administrator: false, ended: false, logins: ["password"] };
export const live = { clusters: new Map(), loaded: false, connected: true, lastContactAt: 0, version: "" };
export const isCurrent = () => live.connected && !session.ended;
let retry;
// The deadline uses the wall clock, because timers stop while a laptop sleeps.
let dueAt = Infinity;
setInterval(() => Date.now() > dueAt && !session.ended && onDisconnect(), 1000);

// Only the first request after a key press or click counts as activity, so that an idle page lets its session expire.
let used = true;
for (const type of ["keydown", "pointerdown"]) addEventListener(type, () => { used = true; }, true);
// The user may have logged in again in another tab.
addEventListener("focus", () => session.ended && connect());
onLanguageChange(() => session.csrf && !session.ended && listen(session.csrf, onMessage));

/** Sends a request and never throws. A failure is {ok: false, error, remedy}, and `lost` if no reply came. */
export async function call(method, path, body, signal) {
  const { csrf } = session;
  const headers = { "Content-Type": "application/json", "X-CSRF-Token": csrf, ...!used && { "X-Background": "1" } };
  headers["X-Language"] = language;
  used = false;
  try {
    const response = await fetch(`api/v1/${path}`, { method, headers, signal, body: JSON.stringify(body) });
    const answer = await response.json();
    learnTranslations(answer, path.startsWith("builder/"));
    if (response.status === 403 && answer.code === "csrf-token") reconnect();
    if (response.status === 401 && csrf === session.csrf) {
      Object.assign(session, { ended: true, logins: answer.logins ?? session.logins });
      closeStream();
      if (path !== "session") {
        const error = t("The session had ended, so the request was not carried out. Try again.");
        return { ok: false, code: answer.code, error };
      }
    }
    return { ok: response.ok, ...answer };
  } catch {
    const text = document.documentElement.dataset.statusCommand;
    const remedy = t("Check your network. On the console's host, run '{text}'.", { text });
    return { ok: false, lost: true, error: t("The console is not responding."), remedy };
  } finally {
    redraw();
  }
}

export const callOperation = (cluster, op, args = {}) =>
  call("POST", `clusters/${encodeURIComponent(cluster)}/${op}`, args);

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

/** Resumes the browser's session, if it has one. */
export async function connect() {
  const answer = await call("GET", "session", undefined, AbortSignal.timeout(SILENCE_TIMEOUT_MS));
  if (answer.ok) begin(answer);
  else if (!session.ended) onDisconnect();
}

function reconnect() {
  retry ??= setTimeout(() => { retry = null; connect(); }, RECONNECT_MS);
}

function onDisconnect() {
  closeStream();
  [live.connected, dueAt] = [false, Infinity];
  reconnect();
  redraw();
}

function begin({ user, csrf, rights, administrator }) {
  // Another user must not see what was fetched for the last one.
  if (session.user && session.user !== user) return location.reload();
  Object.assign(session, { user, csrf, rights, administrator, ended: false });
  // A cluster may have been removed while this page had no stream.
  for (const name of live.clusters.keys()) if (!Object.hasOwn(rights, name)) live.clusters.delete(name);
  dueAt = Date.now() + SILENCE_TIMEOUT_MS;
  listen(csrf, onMessage);
}

function onMessage({ type, data, csrf }) {
  // A user has logged in again in another tab.
  if (csrf !== session.csrf) return reconnect();
  if (type === "error") return onDisconnect();
  if (type === "ended") { closeStream(); return connect(); }
  Object.assign(live, { connected: true, lastContactAt: Date.now() / 1000 });
  dueAt = Date.now() + SILENCE_TIMEOUT_MS;
  if (type === "cluster") return updateCluster(JSON.parse(data));
  if (type === "removed") return removeCluster(JSON.parse(data).name);
  Object.assign(live, { loaded: true, version: JSON.parse(data).version });
  redraw();
}

function removeCluster(name) {
  live.clusters.delete(name);
  delete session.rights[name];
  redraw();
}

async function updateCluster(cluster) {
  const before = live.clusters.get(cluster.name);
  learnTranslations(cluster);
  cluster.receivedAt = performance.now();
  live.clusters.set(cluster.name, cluster);
  redraw();
  // Rights come from the cluster, so they are unknown while it is unreachable.
  if (cluster.reachable && (before?.reachable === false || !session.rights[cluster.name])) {
    session.rights = (await call("GET", "session")).rights ?? session.rights;
  }
}

/** Decides only which actions the page offers. The coordinator enforces the rights. */
export function hasRight(cluster, right, group) {
  const rights = session.rights[cluster.name] ?? {};
  return Boolean(rights[right] || (right !== "configure" && rights.groups?.includes(group)));
}

/** Returns whether the user administers this zone of a group, which permits acting on the zone's own resources. */
export function hasZoneRight(cluster, group, zone) {
  const zones = session.rights[cluster.name]?.zones ?? {};
  return Object.hasOwn(zones, group) && zones[group].includes(zone);
}
