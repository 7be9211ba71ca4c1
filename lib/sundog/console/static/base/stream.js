// One stream of events for all tabs. A browser makes six connections to a host, so a stream for each tab would block the sixth.

const NAME = `sundog events ${location.pathname}`;
const tabs = new BroadcastChannel(NAME);
let attempt;

/**
 * This tab takes the stream over, which then begins with every cluster's state, and passes it on to the others.
 * `hear` gets {type, data, csrf} from whichever tab has it; `csrf` tells the session.
 */
export function listen(csrf, hear, steal = true) {
  hangUp();
  const { signal } = attempt = new AbortController();
  tabs.onmessage = (event) => hear(event.data);
  const pass = ({ type, data }) => { tabs.postMessage({ type, data, csrf }); hear({ type, data, csrf }); };
  navigator.locks.request(NAME, steal ? { steal } : { signal }, () => signal.aborted || new Promise((release) => {
    const source = new EventSource("api/v1/events");
    for (const type of ["cluster", "alive", "ended", "error"]) source.addEventListener(type, pass);
    signal.onabort = () => { source.close(); release(); };
  })).catch((error) => {
    if (error.name !== "AbortError") throw error;
    // Another tab has taken over; this one waits for it to close.
    if (!signal.aborted) listen(csrf, hear, false);
  });
}

export const hangUp = () => attempt?.abort();
