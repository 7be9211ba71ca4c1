// The state of a wizard. The page keeps the answers, and the server turns them into a plan after each change.
import { call, session } from "../base/api.js";
import { redraw } from "../base/dom.js";
import { language, learnTranslations } from "../base/language.js";

const TYPING_MS = 250;
const RETRY_MS = 3000;

const pause = (ms) => new Promise((resume) => setTimeout(resume, ms));

/** Returns the reply to a request. If the session has ended, waits for a login and repeats the request. */
export async function afterLogin(request) {
  for (;;) {
    const { csrf } = session;
    const answer = await request();
    // A refusal of the old session can arrive after the next login.
    if (answer.ok || (!session.ended && csrf === session.csrf)) return answer;
    while (session.ended) await pause(TYPING_MS);
  }
}

export const callWizard = (name, args) => afterLogin(() => call("POST", `builder/wizard/${name}`, args));

export class WizardState {
  answers = {}; // only what the user has entered
  step = 0;
  furthest = 0; // the last step that the user has reached
  imported = null;
  plan = null; // the last successful reply
  failure = null;
  showsErrors = false; // whether the user has tried to leave this step
  busy = false;
  #planned = []; // the arguments and the language of the last request
  #running = null;
  #typedAt = 0;
  #retryAt = Infinity;

  /** `route` is the server's planner, and `context` returns its arguments other than the answers. */
  constructor(id, route, context) {
    this.route = route;
    this.context = context;
    // The prefix makes the page ask before a logout or a closed tab discards the answers.
    this.storageKey = `draft ${session.user} wizard ${id}`;
    Object.assign(this, JSON.parse(sessionStorage.getItem(this.storageKey)));
  }

  get isBegun() {
    return Object.keys(this.answers).length > 0 || Boolean(this.imported);
  }

  get isSettled() {
    const now = [...Object.values(this.#request()), language];
    return !this.#running && now.every((value, index) => value === this.#planned[index]);
  }

  #request() {
    return { answers: this.answers, ...this.context(this) };
  }

  has(field) {
    return field in this.plan.values;
  }

  value(field) {
    return this.answers[field] ?? this.plan.values[field] ?? "";
  }

  /** Changes answers. With `undefined`, a field returns to its default. */
  set(changes) {
    const entries = Object.entries({ ...this.answers, ...changes });
    this.answers = Object.fromEntries(entries.filter(([, value]) => value !== undefined));
    this.store();
  }

  type(field, text) {
    this.#typedAt = Date.now();
    this.set({ [field]: text });
    setTimeout(redraw, TYPING_MS + 10);
  }

  goTo(step) {
    this.step = step;
    this.furthest = Math.max(this.furthest, step);
    this.showsErrors = false;
    this.store();
  }

  reset() {
    this.answers = {};
    this.imported = null;
    this.furthest = 0;
    this.goTo(0);
  }

  store() {
    const { answers, step, furthest, imported } = this;
    if (!this.isBegun) return sessionStorage.removeItem(this.storageKey);
    try {
      sessionStorage.setItem(this.storageKey, JSON.stringify({ answers, step, furthest, imported }));
    } catch {
      // An import can be larger than the storage. The answers then last until the page is closed, which still asks.
      sessionStorage.setItem(this.storageKey, "{}");
    }
  }

  /** Requests a new plan if the answers or their context have changed. Call it at each redraw. */
  refresh() {
    if (Date.now() > this.#retryAt) this.#planned = [];
    if (Date.now() - this.#typedAt >= TYPING_MS) this.settle();
  }

  /** Makes the next `settle` repeat a request that has failed. */
  retry() {
    if (this.failure) this.#planned = [];
  }

  /** Resolves when the plan, or the failure, belongs to the present answers. */
  async settle() {
    while (!this.isSettled) await (this.#running ??= this.#fetchPlan());
  }

  async #fetchPlan() {
    const request = this.#request();
    const planned = [...Object.values(request), language];
    this.#retryAt = Infinity;
    const answer = await callWizard(this.route, request);
    this.#planned = planned;
    learnTranslations(this.imported, true);
    this.#running = null;
    this.failure = answer.ok ? null : answer;
    if (answer.ok) this.plan = answer;
    if (answer.lost) this.#retryAt = Date.now() + RETRY_MS;
    redraw();
  }
}
