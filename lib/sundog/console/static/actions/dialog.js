// The dialog of every action. It shows the fields, a preview, the equivalent command and the result.
import { isCurrent, live } from "../base/api.js";
import { lacksQuorum } from "../base/capabilities.js";
import { h, redraw } from "../base/dom.js";
import "../base/double-click.js";
import { translate, t } from "../base/language.js";
import { logExcerpt } from "../base/log-excerpt.js";
import { invalidateQueries } from "../base/query.js";
import { path } from "../base/route.js";
import { changingLines, recordSteps, stepLog } from "../base/step-log.js";
import { banner, button, checkbox, commandLine, labelled, errorBanner, select } from "../base/widgets.js";

const UNITS = { s: 1, m: 60, h: 3600, d: 86400 };

/** The actions performed in this window, the latest first. */
export const history = [];
let open = null;
let announced = null;
let opened = 0;
let running = 0;

/**
 * Opens the dialog. An action has `title`, `text`, `confirm` (the button's label), `danger` and `fields`. It also has
 * functions of the field values: `command` (the arguments), `run` (a promise of the reply), `preview` and `ready`.
 * `lead(cluster)` is a preview that comes before the fields.
 * With `result(answer)` the dialog stays open and shows the result. `follow(cluster)` shows the progress afterwards.
 * With `next(answer, values)` the action only prepares another action. With `once`, it cannot be repeated from its
 * result. `consent` is a `flagField` below the preview that must be ticked.
 * Planned work has `foresees(values, cluster)`, which returns the preview's refusal if only an outage is in the way.
 * The dialog then needs the user's consent, as it does after such a refusal of the request. `consentOf` passes it on.
 * With `needsQuorum` it cannot be confirmed while the cluster has no leader. With `showsSteps`, the cluster's events
 * take the place of the preview once it is sent. After a reply that `isFinal`, the dialog can only be closed.
 * Without `run`, the dialog only informs. `cluster` is null for an action on the console itself.
 */
export function openDialog(cluster, action) {
  const values = Object.fromEntries((action.fields ?? []).map((field) => [field.name, field.value ?? ""]));
  open = { key: ++opened, name: cluster?.name, action, values, busy: false, answer: null };
  redraw();
}

export const isShown = (action) => open?.action === action;

export const reasonField = () => ({ name: "reason", label: t("Reason"), required: true, pattern: ".*\\S.*" });
export const OUTAGE_FORESEEN = "outage-foreseen";
/** Returns the field of a request that overrides a foreseen outage, if the user has chosen that. */
export const consentOf = (values) => values.accept_outage ? { accept_outage: true } : {};
/** The cluster's remedy names the option of the commands. */
export const withOutageRemedy = (failure) => failure.code === OUTAGE_FORESEEN
  ? { ...failure, remedy: t("Repair the cause, or accept the outage.") } : failure;
export const flagField = (name, label) => ({ name, label, value: false });

export function durationField(name, label, value, required = true) {
  return { name, label, value, required, placeholder: "30s, 10m, 4h, 2d", pattern: "[1-9][0-9]*(\\.[0-9]+)?[smhd]",
    clean: (text) => text.normalize("NFKC").toLowerCase().replaceAll(" ", "") };
}

export const seconds = (text) => text ? Math.round(parseFloat(text) * UNITS[text.at(-1)]) : 0;

function unsupportedControl({ name, label, value, unsupported }) {
  const props = { disabled: true, "aria-describedby": `why-${name}` };
  const field = value === false
    ? h("label.check.muted", h("input", { type: "checkbox", ...props }), label)
    : labelled(label, h("input", props));
  return h("div", field, h("p.note", { id: `why-${name}` }, t("Not available: {text}", { text: unsupported })));
}

function control(values, field) {
  if (field.unsupported) return unsupportedControl(field);
  const { name, label, options, value, clean = String, ...props } = field;
  const set = (now) => { values[name] = now; };
  if (value === false) return checkbox(label, values[name], set);
  const choose = (event) => set(event.target.value);
  if (options) return labelled(label, select({ value: values[name], onchange: choose }, options));
  return labelled(label, h("input", { ...props, value, title: props.placeholder, autocomplete: "off",
    oninput: (event) => set(clean(event.target.value)), onchange: (event) => { event.target.value = values[name]; } }));
}

function commandOf(action, values) {
  const words = action.command?.(values);
  return words && [words, values.accept_outage && "--accept-outage"];
}

/** Notes which outage the dialog is about. A consent is given for that one, and does not carry over to another. */
function trackOutage(current, cluster) {
  const { action, values, answer, busy } = current;
  if (busy || !action.foresees) return;
  const foreseen = action.foresees(values, cluster);
  const outage = foreseen || (answer?.code === OUTAGE_FORESEEN && answer.error) || "";
  if (outage !== current.outage) values.accept_outage = false;
  Object.assign(current, { outage, awaitsConsent: Boolean(foreseen) && !values.accept_outage });
}

async function submit(event, current) {
  const [action, values] = [current.action, { ...current.values }];
  Object.assign(current, { busy: true, answer: null, steps: action.showsSteps && recordSteps() });
  const command = commandOf(action, values);
  running++;
  const answer = withOutageRemedy(await action.run(values).finally(() => running--));
  Object.assign(current, { busy: false, answer });
  if (action.next) return answer.ok && open === current && action.next(answer, values);
  if (answer.lost) answer.remedy = t("The request may have been carried out. Check the events before you repeat it.");
  const done = { name: current.name, action, command, answer, time: Date.now() / 1000 };
  if (command) history.unshift(done);
  invalidateQueries();
  if (open !== current || (answer.ok && !action.result)) {
    announced = done;
    event.target.closest("dialog").close();
  }
  redraw();
}

export const closeDialog = (event) => event.target.closest("dialog").close();

/** Shows the reply. It is scrolled into view, because a long preview may fill the dialog. */
function outcome(action, answer) {
  const content = answer.ok ? action.result?.(answer)
    : errorBanner({ title: failureTitle(action, answer), ...answer });
  const created = (part) => part.scrollIntoView({ block: "nearest" });
  return content && h("div.stack", { key: "outcome", created }, content, answer.excerpts?.map(logExcerpt));
}

function failureTitle(action, answer) {
  return answer.lost ? t("No reply") : t("Failed: {text}", { text: action.confirm });
}

const awaitsQuorum = (action, cluster) => action.needsQuorum && lacksQuorum(cluster);

function dialogBody({ name, action, values, busy, answer, steps, outage }, cluster) {
  const showsSteps = steps && (busy || answer?.isFinal);
  const isUnknown = name && !(isCurrent() && cluster?.reachable);
  return h("div.dialog-body",
    isUnknown && banner("warn", t("The current state of this cluster is unknown.")),
    awaitsQuorum(action, cluster) && banner("bad", t("This needs quorum, and the cluster has none.")),
    !(action.once && answer?.ok) && !showsSteps && [
      action.text && h("p", { id: "action-text" }, action.text),
      action.lead && h("div.stack", { "aria-live": "polite" }, action.lead(cluster)),
      (action.fields ?? []).map((field) => control(values, field)),
    ],
    h("div.stack", { "aria-live": "polite" }, showsSteps
      ? stepLog([...steps(cluster, !busy), ...busy ? changingLines(cluster) : []])
      : action.preview?.(values, cluster)),
    action.consent && control(values, action.consent),
    outage && control(values, flagField("accept_outage", t("Accept the outage, and go on without the repair"))),
    action.command && h("div.field", h("span", t("Equivalent command")), commandLine(commandOf(action, values))),
    h("div.stack", { "aria-live": "polite" },
      busy && h("p.state.busy", t("Working… The action continues if you close the dialog.")),
      answer && outcome(action, answer)));
}

export function actionDialog() {
  if (open?.name && !live.clusters.has(open.name)) open = null;
  if (!open) return null;
  const current = open;
  const { action, values, busy, answer } = current;
  const cluster = live.clusters.get(current.name);
  trackOutage(current, cluster);
  const isSpent = (action.once && answer?.ok) || answer?.isFinal;
  const lacksConsent = current.awaitsConsent || (action.consent && !values[action.consent.name]);
  const blocked = Boolean(busy || isSpent || lacksConsent || awaitsQuorum(action, cluster))
    || action.ready?.(values, cluster) === false;
  const props = {
    key: current.key,
    "aria-labelledby": "action",
    "aria-describedby": action.run || !action.text ? null : "action-text",
    created: (dialog) => dialog.showModal(),
    onclose: () => { if (open === current) open = null; },
  };
  const onsubmit = (event) => {
    event.preventDefault();
    if (!blocked && !current.busy) submit(event, current);
  };
  const isDangerous = action.danger || values.accept_outage;
  const confirmProps = { class: isDangerous ? "danger" : "primary", "aria-disabled": blocked };
  return h("dialog.framed", props, h("form", { onsubmit },
    h("div.dialog-head", h("h2", { id: "action" }, action.title), current.name && h("span.tag", current.name)),
    dialogBody(current, cluster),
    h("div.dialog-foot",
      button(busy || isSpent || answer?.ok || !action.run ? t("Close") : t("Cancel"), closeDialog,
        { class: answer?.isFinal && "primary" }),
      action.run && !isSpent && h("button", confirmProps, action.confirm))));
}

function toast({ name, action, answer, command }) {
  const cluster = live.clusters.get(name);
  const success = () => (cluster && action.follow?.(cluster, answer)) ?? action.result?.(answer);
  return h("div.card",
    h("div.card-head", h("strong", action.title), name && h("span.tag", name),
      button(t("Close"), () => { announced = null; })),
    answer.ok ? success() ?? h("p", translate(answer.text)) : errorBanner(answer),
    command && commandLine(command));
}

export function lastAction() {
  return h("aside.toasts", { "aria-label": t("Last action"), "aria-live": "polite" }, announced && toast(announced));
}

addEventListener("hashchange", () => {
  announced = null;
  // The Back button works behind a dialog, and the dialog must not stay open over another cluster's page.
  if (!open?.name || open.name !== path()[1]) open = null;
});
// Balancing, or the removal of a node, stops halfway if the page is closed.
addEventListener("beforeunload", (event) => running && event.preventDefault());
