// Every action goes through this dialog: its fields, what it will do, the command that does the same, its outcome.
import { isCurrent, live } from "../base/api.js";
import { h, redraw } from "../base/dom.js";
import { said, t } from "../base/language.js";
import { outdate } from "../base/query.js";
import { path } from "../base/route.js";
import { banner, button, checkbox, commandLine, labelled, refusal, select } from "../base/widgets.js";

const UNITS = { s: 1, m: 60, h: 3600, d: 86400 };

/** What was done in this window, the latest first. */
export const history = [];
let open = null;
let announced = null;
let opened = 0;
let running = 0;

/**
 * Opens the dialog. An action has `title`, `text`, `confirm` (the button), `danger`, `fields`, and functions of the
 * fields' values: `command` (words), `run` (a promise of the answer), `preview` and `ready`. With `result(answer)` the
 * dialog stays open and shows that; `follow(cluster)` shows how things go on afterwards. With `next(answer, values)`
 * it only prepares another action.
 */
export function act(cluster, action) {
  const values = Object.fromEntries((action.fields ?? []).map((field) => [field.name, field.value ?? ""]));
  open = { key: ++opened, name: cluster.name, action, values, busy: false, answer: null };
  redraw();
}

export const reasonField = () => ({ name: "reason", label: t("Reason"), required: true, pattern: ".*\\S.*" });
export const flagField = (name, label) => ({ name, label, value: false });

export function durationField(name, label, value, required = true) {
  return { name, label, value, required, placeholder: "30s, 10m, 4h, 2d", pattern: "[1-9][0-9]*(\\.[0-9]+)?[smhd]",
    clean: (text) => text.normalize("NFKC").toLowerCase().replaceAll(" ", "") };
}

export const seconds = (text) => text ? Math.round(parseFloat(text) * UNITS[text.at(-1)]) : 0;

function control(values, { name, label, options, value, clean = String, ...props }) {
  const set = (now) => { values[name] = now; };
  if (value === false) return checkbox(label, values[name], set);
  if (options) return labelled(label, select({ value: values[name], onchange: (event) => set(event.target.value) }, options));
  return labelled(label, h("input", { ...props, value, title: props.placeholder, autocomplete: "off",
    oninput: (event) => set(clean(event.target.value)), onchange: (event) => { event.target.value = values[name]; } }));
}

async function submit(event, mine) {
  const [action, values] = [mine.action, { ...mine.values }];
  Object.assign(mine, { busy: true, answer: null });
  const command = action.command(values);
  running++;
  const answer = await action.run(values).finally(() => running--);
  Object.assign(mine, { busy: false, answer });
  if (action.next) return answer.ok && open === mine && action.next(answer, values);
  if (answer.lost) answer.remedy = t("It may have been carried out. Look at the events before you repeat it.");
  history.unshift({ name: mine.name, action, command, answer, time: Date.now() / 1000 });
  outdate();
  if (open !== mine || (answer.ok && !action.result)) {
    announced = history[0];
    event.target.closest("dialog").close();
  }
  redraw();
}

export function actionDialog() {
  if (!open) return null;
  const mine = open;
  const { action, values, busy, answer } = mine;
  const cluster = live.clusters.get(mine.name);
  const blocked = busy || action.ready?.(values, cluster) === false;
  return h("dialog", { key: mine.key, "aria-labelledby": "action", created: (dialog) => dialog.showModal(),
    onclose: () => { if (open === mine) open = null; } },
  h("form.stack", { onsubmit: (event) => { event.preventDefault(); if (!blocked && !mine.busy) submit(event, mine); } },
    h("div.card-head", h("h2", { id: "action" }, action.title), mine.name && h("span.tag", mine.name)),
    !(isCurrent() && cluster.reachable) && banner("warn", t("The present state of this cluster is not known.")),
    action.text && h("p", action.text),
    (action.fields ?? []).map((field) => control(values, field)),
    h("div.stack", { "aria-live": "polite" }, action.preview?.(values, cluster)),
    h("div.field", h("span", t("The same as a command")), commandLine(action.command(values))),
    h("div.stack", { "aria-live": "polite" }, busy && h("p.state.busy", t("Working… This goes on if you close the dialog.")),
      answer && (answer.ok ? action.result?.(answer) : refusal(answer))),
    h("div.tools.end", button(busy || answer?.ok ? t("Close") : t("Cancel"), (event) => event.target.closest("dialog").close()),
      h("button", { class: action.danger ? "danger" : "primary", "aria-disabled": blocked }, action.confirm))));
}

export function lastAction() {
  const { name, action, answer, command } = announced ?? {};
  return h("aside.toasts", { "aria-label": t("Last action"), "aria-live": "polite" }, announced && h("div.card",
    h("div.card-head", h("strong", action.title), h("span.tag", name), button(t("Close"), () => { announced = null; })),
    answer.ok ? action.follow?.(live.clusters.get(name), answer) ?? action.result?.(answer) ?? h("p", said(answer.text)) : refusal(answer),
    commandLine(command)));
}

addEventListener("hashchange", () => {
  announced = null;
  // The Back button works behind a dialog, which must not stay over another cluster's page.
  if (open?.name !== path()[1]) open = null;
});
// A balance, or the removal of a host, stops halfway when its page is closed.
addEventListener("beforeunload", (event) => running && event.preventDefault());
