// Answers that views read while they draw: fetched at first use, and again when the cluster changes or they are old.
import { ask, session } from "./api.js";
import { redraw } from "./dom.js";

export const FRESH_MS = 5000;
const PAUSE_MS = 700;
const FORGET_MS = 3 * FRESH_MS;
const queries = new Map();

/** The last answer; undefined before the first. With `once`, it is kept for as long as a view shows it. */
export function query(cluster, op, words = {}, { once = false } = {}) {
  const key = JSON.stringify([cluster.name, op, words, once]);
  const now = performance.now();
  for (const [other, { used }] of queries) if (now - used > FORGET_MS && !document.hidden) queries.delete(other);
  if (!queries.has(key)) queries.set(key, { at: -Infinity });
  const entry = queries.get(key);
  entry.used = now;
  const old = entry.cluster !== cluster || now - entry.at > FRESH_MS;
  if (old && !(once && entry.answer?.ok) && !entry.busy && !session.ended && !document.hidden) {
    refresh(entry, cluster, op, words);
  }
  return entry.answer;
}

async function refresh(entry, cluster, op, words) {
  Object.assign(entry, { busy: true, cluster, at: performance.now() });
  const answer = await ask(cluster.name, op, words);
  if (!session.ended) entry.answer = answer;
  // The pause bounds the load on a coordinator while many groups move.
  setTimeout(() => { entry.busy = false; redraw(); }, PAUSE_MS);
}

/** After an action: everything on the page is asked again. */
export function outdate() {
  for (const entry of queries.values()) entry.at = -Infinity;
}
