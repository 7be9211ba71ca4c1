// A draft configuration. Its text is the source of truth: the server parses it and applies the form's edits to it.
import { callOperation, call, session } from "./api.js";
import { redraw } from "./dom.js";
import { download, fromBase64, toBase64 } from "./files.js";
import { language, onLanguageChange, t } from "./language.js";

export const MAIN = "cluster.yaml";
const TYPING_MS = 300;
const RETRY_MS = 2000;
const UNDO_STEPS = 50;
const EXAMPLE = `# Replace these names and addresses with your own, or import another cluster's file.
cluster: new
timing: {timeout: 10s}
nodes:
  n1: {addresses: [192.0.2.1, 198.51.100.1]}
  n2: {addresses: [192.0.2.2, 198.51.100.2]}
  n3: {addresses: [192.0.2.3, 198.51.100.3]}
links:
  public: {type: lan, network: 192.0.2.0/24}
  private: {type: lan, network: 198.51.100.0/24}
`;
const drafts = new Map();
let firstFiles = { [MAIN]: EXAMPLE }; // of a new cluster
let hasConsole = true;

/** Prepares the drafts for `sundog builder`. `files` are those that the command has opened, if any. */
export function runWithoutConsole(files) {
  firstFiles = files ?? firstFiles;
  hasConsole = false;
}

async function builder(work, args = {}) {
  const answer = await call("POST", `builder/${work}`, args);
  if (!answer.lost || hasConsole) return answer;
  const error = t("'sundog builder' is not responding.");
  return { ...answer, error, remedy: t("Copy the text of your draft, and start the command again.") };
}

const placeOf = ({ file, path }) => JSON.stringify([file, path]);
const same = (a, b) => Object.keys({ ...a, ...b }).every((name) => a[name] === b[name]);

/** Returns the draft of the cluster `name`. The name "" is the draft for a new cluster. */
export function draftOf(name, platform = "") {
  if (!drafts.has(name)) drafts.set(name, new Draft(name));
  drafts.get(name).platform ||= platform;
  return drafts.get(name);
}

class Draft {
  files = null; // file name -> text
  base = null; // the files of the configuration `version`, on which the draft is based
  version = 0;
  platform = ""; // of the cluster; the form offers only what it has
  schema = null;
  schemaLanguage = "";
  report = null; // the result of the last check
  checked = null; // the files of the last check
  failure = null;
  shown = MAIN;
  line = 0;
  opened = new Set(["groups"]); // the expanded sections of the form
  conflicts = []; // of the last merge; the user's choice is in `keep`
  earlier = [];
  pending = 0;
  queue = Promise.resolve();
  retryAt = 0;

  constructor(name) {
    this.name = name;
    this.storageKey = `draft ${session.user} ${name}`;
    Object.assign(this, JSON.parse(sessionStorage.getItem(this.storageKey)));
    onLanguageChange(() => this.enqueue(() => Object.assign(this, { schemaLanguage: "", checked: null })));
  }

  get changed() {
    return Boolean(this.files) && !same(this.files, this.base);
  }

  get settled() {
    return !this.pending && this.checked === this.files;
  }

  /** Queues a step. Steps run in order, because each edit needs the text that the previous one produced. */
  enqueue(step) {
    this.pending++;
    this.queue = this.queue.then(step).catch((failure) => {
      this.failure = failure instanceof Error ? { error: failure.message } : failure;
      this.retryAt = Date.now() + RETRY_MS;
    }).finally(() => { this.pending--; redraw(); });
  }

  /** Returns the successful reply. If the session has ended, waits for a login and retries, so that no edit is lost. */
  async callWithRetry(request) {
    for (;;) {
      const answer = await request();
      if (answer.ok) return answer;
      if (!session.ended) throw answer;
      while (session.ended) await new Promise((resume) => setTimeout(resume, TYPING_MS));
    }
  }

  /** Loads and checks the draft if needed, at each redraw. An unchanged draft follows the cluster's configuration. */
  refresh(version = 0) {
    if (this.pending || this.typing || Date.now() < this.retryAt) return;
    if (!this.files || (!this.changed && version > this.version)) this.discard();
    else if (this.checked !== this.files) this.enqueue(() => this.check());
  }

  async check() {
    const { files, base } = this;
    if (this.schemaLanguage !== language) {
      const asked = language;
      const { schema } = await this.callWithRetry(() => builder("schema", { platform: this.platform }));
      Object.assign(this, { schema, schemaLanguage: asked });
    }
    this.report = await this.callWithRetry(() => builder("check", { draft: files, base }));
    Object.assign(this, { checked: files, failure: null });
  }

  async fetchActive() {
    if (!this.name) return { base: firstFiles, version: 0 };
    const { source, files, version } = await this.callWithRetry(() => callOperation(this.name, "export"));
    // A textarea has no carriage returns.
    return { base: { [MAIN]: source.replaceAll("\r\n", "\n"), ...files }, version };
  }

  set(files, { base, version } = this) {
    if (this.files && !this.typing) this.earlier = [...this.earlier.slice(-UNDO_STEPS), this.snapshot()];
    if (base !== this.base) this.conflicts = [];
    Object.assign(this, { files: { ...files }, base, version, failure: null });
    this.store();
  }

  snapshot() {
    return { files: this.files, base: this.base, version: this.version };
  }

  store() {
    if (this.changed) sessionStorage.setItem(this.storageKey, JSON.stringify(this.snapshot()));
    else sessionStorage.removeItem(this.storageKey);
  }

  undo() {
    this.enqueue(() => { Object.assign(this, this.earlier.pop()); this.store(); });
  }

  discard() {
    this.enqueue(async () => {
      const { files } = this;
      const now = await this.fetchActive();
      // A node can know of a new version before it has the files.
      if (!this.changed && this.name && now.version === this.version) this.retryAt = Date.now() + RETRY_MS;
      if (files === this.files) this.set(now.base, now);
      await this.check();
    });
  }

  applied(files, version) {
    this.set(this.files, { base: files, version });
    this.earlier = [];
  }

  /** The draft's change was rolled back: `version` is a copy of the configuration that it is based on. */
  restored(sent, version) {
    this.set(this.files, { base: this.base, version });
    this.failedFiles = sent;
  }

  get wasRolledBack() {
    return Boolean(this.failedFiles) && JSON.stringify(this.files) === JSON.stringify(this.failedFiles);
  }

  type(text) {
    this.set({ ...this.files, [this.shown]: text });
    clearTimeout(this.typing);
    this.typing = setTimeout(() => { this.typing = null; redraw(); }, TYPING_MS);
  }

  /** Runs a builder operation on the files, and repeats it if the user has typed in the meantime. */
  async transform(work, fieldsOf) {
    for (;;) {
      const { files } = this;
      const answer = await this.callWithRetry(() => builder(work, fieldsOf(files)));
      if (files === this.files) return answer;
    }
  }

  /** `change` is {value} to set a value (null removes it), or {name} to rename a key. */
  edit(path, change) {
    this.enqueue(async () => {
      const { source, line } = await this.transform("edit", (files) => ({ source: files[MAIN], path, ...change }));
      this.set({ ...this.files, [MAIN]: source });
      Object.assign(this, { shown: MAIN, line });
    });
  }

  /** Merges the active configuration into the draft. While a conflict is undecided, the draft stays as it is. */
  merge() {
    this.enqueue(async () => {
      const now = await this.fetchActive();
      const choices = this.conflicts.filter((conflict) => conflict.keep);
      const fieldsOf = (files) => ({ base: this.base, draft: files, theirs: now.base, choices });
      const { draft, undecided } = await this.transform("merge", fieldsOf);
      if (!undecided.length) return this.set(draft, now);
      const isOpen = (choice) => undecided.some((conflict) => placeOf(conflict) === placeOf(choice));
      this.conflicts = [...undecided, ...choices.filter((choice) => !isOpen(choice))];
    });
  }

  import(uploads) {
    // cluster.yaml goes first, because it determines the directory of the other files.
    const isMain = (upload) => /\.(ya?ml|tar)$/i.test(upload.name);
    this.enqueue(async () => {
      for (const upload of uploads.sort((a, b) => isMain(b) - isMain(a))) {
        const name = this.fileNames().find((known) => known.endsWith(`/${upload.name}`)) ?? upload.name;
        const content = await toBase64(upload);
        const { files } = await this.callWithRetry(() => builder("import", { name, content }));
        this.set({ ...this.files, ...files });
        await this.check();
      }
    });
  }

  export() {
    this.enqueue(async () => {
      if (Object.keys(this.files).length === 1) return download(MAIN, this.files[MAIN]);
      const { content } = await this.callWithRetry(() => builder("export", { draft: this.files }));
      download(`${this.name || "cluster"}.tar`, fromBase64(content));
    });
  }

  fileNames() {
    return [...new Set([...Object.keys(this.files), ...this.report?.missing ?? []])];
  }
}

/** Returns whether any draft is unapplied. The storage also holds drafts that were not opened since the page loaded. */
export const hasDrafts = () => Object.keys(sessionStorage).some((key) => key.startsWith(`draft ${session.user} `));

addEventListener("beforeunload", (event) => {
  if (hasDrafts()) event.preventDefault();
});
