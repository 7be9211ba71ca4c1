// The configuration builder: cluster.yaml as a form and as text side by side, with its problems and its diff.
import { applyDraft, differenceLines, versions } from "../actions/configuration.js";
import { h } from "../base/dom.js";
import { MAIN, draftOf } from "../base/draft.js";
import { download } from "../base/files.js";
import { translate, t } from "../base/language.js";
import { renderReply, button, card, commandLine, errorBanner, select, state } from "../base/widgets.js";
import { wizardButtons } from "../wizards/wizards.js";
import { mergePrompt } from "./conflicts.js";
import { fenceOffers } from "./fence-offers.js";
import { form, reveal } from "./form.js";

const LINE_PX = 20;
const MAX_PROBLEMS = 50;

function scrollToMark(mark) {
  const pane = mark.closest(".editor");
  pane.scrollTop = mark.offsetTop - pane.clientHeight / 2;
}

/** The textarea is as large as its text, so that one pane scrolls it with its line numbers and marks. */
function editor(draft) {
  const text = draft.files[draft.shown] ?? "";
  const lines = text.split("\n");
  const mark = (line, props) => h("i", { ...props, style: { top: `${(line - 1) * LINE_PX}px` } });
  const width = lines.reduce((most, line) => Math.max(most, line.length), 0);
  const problemMark = (item) => mark(item.line, { class: item.severity === "error" ? "bad" : "warn" });
  const hasEditMark = draft.line > 0 && draft.shown === MAIN;
  return h("div.editor", h("div.sheet",
    draft.report.problems.filter((item) => item.file === draft.shown).map(problemMark),
    hasEditMark && mark(draft.line, { key: draft.line, class: "busy", created: scrollToMark }),
    h("pre", { key: "numbers", "aria-hidden": true }, lines.map((_, index) => index + 1).join("\n")),
    h("textarea", {
      key: draft.shown,
      "aria-label": draft.shown,
      value: text,
      rows: lines.length + 1,
      cols: width + 2,
      wrap: "off",
      spellcheck: "false",
      autocapitalize: "none",
      oninput: (event) => draft.type(event.target.value),
    })));
}

function problems(draft) {
  const found = [...draft.report.problems].sort((a, b) => (b.severity === "error") - (a.severity === "error"));
  const show = (item) => { Object.assign(draft, { shown: item.file, line: item.line }); reveal(draft, item.path); };
  if (!found.length) return h("p", t("No problems."));
  return h("ul.problems",
    found.slice(0, MAX_PROBLEMS).map((item) => h("li",
      state(item.severity),
      button(t("line {n}", { n: item.line }), () => show(item), { class: "quiet" }),
      h("span", translate(item.text), h("br"), h("span.muted", translate(item.remedy))))),
    found.length > MAX_PROBLEMS && h("li", t("and {n} more", { n: found.length - MAX_PROBLEMS })));
}

function validationStatus(draft) {
  if (!draft.settled) return h("span.state.busy", { "aria-busy": true }, t("Checking…"));
  if (!draft.report.usable) return h("span.state.bad", t("The draft has errors"));
  if (draft.wasRolledBack) return h("span.state.warn", t("This draft failed, and was rolled back"));
  if (!draft.name) return h("span.state.good", t("Valid"));
  return h("span.state.good", draft.changed ? t("Valid, not applied yet") : t("Same as the active configuration"));
}

function toolbar(cluster, draft) {
  const take = ({ target }) => { draft.import([...target.files]); target.value = ""; };
  return h("div.card-head", h("div", { role: "status" }, validationStatus(draft)), h("div.tools",
    wizardButtons(cluster),
    button(t("Undo"), () => draft.undo(), { disabled: !draft.earlier.length }),
    button(t("Discard changes"), () => draft.discard(), { disabled: !draft.changed }),
    h("label.button", t("Import"), h("input.hidden", { type: "file", multiple: true, onchange: take })),
    button(t("Export"), () => draft.export()),
    // The click may also commit an edit in a field, which must run first in the queue.
    cluster && button(t("Review and apply"), () => draft.enqueue(() => applyDraft(cluster, draft)),
      { class: !draft.wasRolledBack && "primary" })));
}

/** Renders the builder. Without a cluster, it edits a file for export. */
export function builder(cluster) {
  const draft = draftOf(cluster?.name ?? "", cluster?.status.platform);
  const version = cluster?.status.config_version;
  draft.refresh(version);
  if (!draft.report) return renderReply(draft.failure);
  return [
    toolbar(cluster, draft),
    draft.failure && errorBanner(draft.failure),
    mergePrompt(draft, version),
    cluster && fenceOffers(cluster, draft),
    h("div.pair", card(t("Form"),
      button(t("Save the schema"), () => download("cluster.schema.json", JSON.stringify(draft.schema)),
        { title: "sundog schema" }),
      h("div.form", form(draft))),
      card(t("Text"), select({ "aria-label": t("File"), value: draft.shown,
        onchange: (event) => { draft.shown = event.target.value; } },
        draft.fileNames()), editor(draft))),
    h("div.pair", card(t("Checks"), commandLine("check", MAIN), problems(draft)),
      cluster && card(t("Changes"), commandLine("diff", MAIN), differenceLines(draft.report.difference))),
    cluster && versions(cluster),
  ];
}
