// One event stream shared by all tabs. A browser opens at most six connections to a host, so six tabs would block.
import { language } from "./language.js";

const NAME = `sundog events ${location.pathname}`;
const tabs = new BroadcastChannel(NAME);
let attempt;

/**
 * Takes over the stream, which restarts with the state of every cluster, and forwards its events to the other tabs.
 * `onMessage` gets {type, data, csrf} from whichever tab holds the stream; `csrf` identifies the session.
 */
export function listen(csrf, onMessage, steal = true) {
  closeStream();
  const { signal } = attempt = new AbortController();
  tabs.onmessage = (event) => onMessage(event.data);
  const pass = ({ type, data }) => { tabs.postMessage({ type, data, csrf }); onMessage({ type, data, csrf }); };
  navigator.locks.request(NAME, steal ? { steal } : { signal }, () => signal.aborted || new Promise((release) => {
    const source = new EventSource(language === "en" ? "api/v1/events" : `api/v1/events?language=${language}`);
    for (const type of ["cluster", "removed", "alive", "ended", "error"]) source.addEventListener(type, pass);
    signal.onabort = () => { source.close(); release(); };
  })).catch((error) => {
    if (error.name !== "AbortError") throw error;
    // Another tab has taken over; this one waits for it to close.
    if (!signal.aborted) listen(csrf, onMessage, false);
  });
}

export const closeStream = () => attempt?.abort();
