// The frame of a wizard: its list of steps, the current step, and the buttons that lead through them.
import { h, redraw } from "../base/dom.js";
import { t } from "../base/language.js";
import { button, errorBanner, loading } from "../base/widgets.js";
import { findingLine, isError } from "./findings.js";

const INVALID_CONTROL = ".wizard [aria-invalid=true], .wizard [data-invalid] input:enabled";

/**
 * A step has a `label`, a `title`, an `intro`, a page of the `manual`, a pattern of its `fields`, and a function to
 * `draw` them. The defaults of the fields in `keeps` become answers when the user continues.
 */
const stepOf = (steps, finding) => steps.findIndex((step) => step.fields?.test(finding.field));

/** Runs `act` after the next redraw. */
function afterRedraw(act) {
  redraw();
  setTimeout(act);
}

export function showStep(wizard, index) {
  wizard.goTo(index);
  afterRedraw(() => document.getElementById("wizard-title")?.focus());
}

/** Returns whether the steps up to `last` have no error. Otherwise shows the first step that has one. */
export function passesUpTo(wizard, steps, last) {
  if (wizard.failure) return false;
  const failing = wizard.plan.findings.filter(isError).map((finding) => stepOf(steps, finding));
  const first = Math.min(...failing.filter((index) => index >= 0));
  if (first > last) return true;
  wizard.goTo(first);
  wizard.showsErrors = true;
  afterRedraw(() => document.querySelector(INVALID_CONTROL)?.focus());
  return false;
}

/** Runs an action of the user once the plan is up to date. Further clicks are ignored meanwhile. */
export async function whenPlanned(wizard, act) {
  if (wizard.busy) return;
  wizard.busy = true;
  try {
    wizard.retry();
    await wizard.settle();
    await act();
  } finally {
    wizard.busy = false;
    redraw();
  }
}

export function continueTo(wizard, steps, index) {
  return whenPlanned(wizard, () => {
    if (!passesUpTo(wizard, steps, index - 1)) return;
    // A default that the user has accepted must not change unnoticed when the nodes are asked again.
    const accepted = (steps[wizard.step].keeps ?? []).filter((field) => wizard.has(field));
    if (accepted.length) wizard.set(Object.fromEntries(accepted.map((field) => [field, wizard.value(field)])));
    showStep(wizard, index);
  });
}

function stepList(wizard, steps) {
  const item = (step, index) => {
    // An error may have its remedy in a later step, so each step that was reached stays open.
    const open = () => index <= wizard.furthest ? showStep(wizard, index) : continueTo(wizard, steps, index);
    const props = { "aria-current": index === wizard.step ? "step" : null, disabled: !wizard.plan };
    const content = [h("span.number", { "aria-hidden": true }, index + 1), h("span.name", step.label)];
    return h("li", { class: index <= wizard.furthest ? "passed" : "" }, button(content, open, props));
  };
  return h("nav.wizard-steps", { "aria-label": t("Steps") }, h("ol", steps.map(item)));
}

function discard(wizard) {
  if (!confirm(t("Discard all answers in this wizard?"))) return;
  wizard.reset();
  showStep(wizard, 0);
}

function footer(wizard, steps, finish) {
  const isLast = wizard.step === steps.length - 1;
  const isWaiting = wizard.busy || !wizard.plan;
  return h("div.wizard-foot",
    wizard.isBegun && button(t("Start over"), () => discard(wizard), { class: "quiet" }),
    h("div.tools.end",
      wizard.step > 0 && button(t("Back"), () => showStep(wizard, wizard.step - 1)),
      isLast && wizard.plan && finish(),
      !isLast && h("button.primary", { key: "next", "aria-disabled": isWaiting }, t("Next"))));
}

/** Lists all findings on the last step, each with a way to its own step. */
export function reviewFindings(wizard, steps) {
  const line = (finding) => {
    const index = stepOf(steps, finding);
    const open = () => {
      showStep(wizard, index);
      wizard.showsErrors = true;
    };
    return h("li", findingLine(finding), index >= 0 && button(steps[index].label, open, { class: "quiet" }));
  };
  const findings = [...wizard.plan.findings].sort((a, b) => isError(b) - isError(a));
  return findings.length > 0 && h("ul.review-findings", findings.map(line));
}

/** `finish` draws the buttons of the last step. `notice` is shown above each step, and `waiting` in its place. */
export function wizardFrame(wizard, { title, steps, finish, notice, waiting }) {
  const step = steps[wizard.step];
  const onsubmit = (event) => {
    event.preventDefault();
    if (!waiting && wizard.plan && wizard.step < steps.length - 1) continueTo(wizard, steps, wizard.step + 1);
  };
  const isBusy = wizard.busy || !(waiting || wizard.isSettled);
  const body = waiting || (wizard.plan ? step.draw() : !wizard.failure && loading());
  return h("div.wizard", { "aria-busy": isBusy ? "true" : null },
    stepList(wizard, steps),
    h("form.card", { onsubmit, novalidate: "", "aria-labelledby": "wizard-title" },
      h("div.wizard-head",
        h("div.card-head",
          h("p.muted", t("{title}: step {n} of {total}", { title, n: wizard.step + 1, total: steps.length })),
          step.manual && h("a", { href: `manual/${step.manual}`, target: "sundog-manual" }, t("Manual"))),
        h("h2", { id: "wizard-title", tabindex: -1 }, step.title),
        step.intro && h("p.muted", step.intro)),
      wizard.failure && errorBanner(wizard.failure),
      notice,
      h("div.wizard-body", { key: wizard.step }, body),
      !waiting && footer(wizard, steps, finish)));
}
