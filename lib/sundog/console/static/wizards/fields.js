// The controls of the wizards. Each is drawn only if the plan asks for its field, and shows that field's findings.
import { h } from "../base/dom.js";
import { t } from "../base/language.js";
import { select } from "../base/widgets.js";
import { findingLine, isError } from "./findings.js";

const idOf = (field, part) => `wizard-${field}-${part}`;

export const listOf = (text) => text.split(",").filter(Boolean);

/** An error about a missing or half-typed value waits until the user tries to continue. */
function visibleFindings(wizard, field, isTyped) {
  const isEarly = (finding) => isError(finding) && (isTyped || finding.code === "required");
  return wizard.plan.findings.filter((finding) => finding.field === field && (wizard.showsErrors || !isEarly(finding)));
}

export function findingsOf(wizard, field, isTyped = false) {
  const props = { id: idOf(field, "findings"), "aria-live": "polite" };
  return h("div.findings", props, visibleFindings(wizard, field, isTyped).map(findingLine));
}

function controlProps(wizard, field, { hint, isTyped }) {
  return {
    id: idOf(field, "control"),
    "aria-invalid": visibleFindings(wizard, field, isTyped).some(isError) ? "true" : null,
    "aria-describedby": [hint && idOf(field, "hint"), idOf(field, "findings")].filter(Boolean).join(" "),
  };
}

function labelledControl(wizard, field, label, { hint, isTyped }, control) {
  return h("div.question", { key: field },
    h("label", { for: idOf(field, "control") }, label),
    control,
    hint && h("small.muted", { id: idOf(field, "hint") }, hint),
    findingsOf(wizard, field, isTyped));
}

/** `suggestions` are offered while the user types. With `rows`, the text has several lines. */
export function textField(wizard, field, label, { hint, suggestions = [], ...props } = {}) {
  if (!wizard.has(field)) return null;
  const options = { hint, isTyped: true };
  const list = suggestions.length ? idOf(field, "suggestions") : null;
  const control = h(props.rows ? "textarea" : "input", {
    ...props,
    ...controlProps(wizard, field, options),
    list,
    value: wizard.value(field),
    autocomplete: "off",
    autocapitalize: "none",
    spellcheck: "false",
    oninput: (event) => wizard.type(field, event.target.value),
  });
  const offered = list && h("datalist", { id: list }, suggestions.map((value) => h("option", { value })));
  return labelledControl(wizard, field, label, options, [control, offered]);
}

export function selectField(wizard, field, label, options, hint) {
  if (!wizard.has(field)) return null;
  const control = select({
    ...controlProps(wizard, field, { hint }),
    value: wizard.value(field),
    onchange: (event) => wizard.set({ [field]: event.target.value }),
  }, options);
  return labelledControl(wizard, field, label, { hint }, control);
}

export function flagField(wizard, field, label) {
  const onchange = (event) => wizard.set({ [field]: event.target.checked ? "true" : undefined });
  const box = h("input", { type: "checkbox", checked: wizard.value(field) === "true", onchange });
  return wizard.has(field) && h("label.check", { key: field }, box, label);
}

function optionCard(wizard, field, option, input) {
  const titleId = idOf(field, `title-${encodeURIComponent(option.value)}`);
  const textId = idOf(field, `text-${encodeURIComponent(option.value)}`);
  return h("label.option", { key: option.value },
    h("input", { ...input, name: field, "aria-labelledby": titleId, "aria-describedby": textId }),
    h("span",
      h("strong", { id: titleId }, option.title ?? option.value),
      h("small", { id: textId }, option.text)));
}

function optionGroup(wizard, field, legend, cards, hint) {
  const isInvalid = visibleFindings(wizard, field).some(isError);
  return h("fieldset.question", { key: field, "data-invalid": isInvalid ? "true" : null },
    h("legend", legend),
    hint && h("small.muted", hint),
    h("div.options", cards),
    findingsOf(wizard, field));
}

/**
 * Radio buttons. An option has a `value`, and may have a `title` and a `text`, or be `disabled`. Options that the plan
 * rules out are omitted. `resets` are the fields whose answers depend on this one.
 */
export function radioField(wizard, field, legend, options, { hint, resets = [] } = {}) {
  if (!wizard.has(field)) return null;
  const allowed = wizard.plan.choices[field];
  const offered = options.filter((option) => allowed?.includes(option.value) ?? true);
  offered.sort((a, b) => Boolean(a.disabled) - Boolean(b.disabled));
  const wanted = wizard.value(field);
  const chosen = offered.some((option) => option.value === wanted) ? wanted : wizard.plan.values[field];
  const defaults = Object.fromEntries(resets.map((name) => [name, undefined]));
  const cards = offered.map((option) => optionCard(wizard, field, option, {
    type: "radio",
    checked: option.value === chosen,
    disabled: option.disabled,
    onchange: () => wizard.set({ ...defaults, [field]: option.value }),
  }));
  return optionGroup(wizard, field, legend, cards, hint);
}

/** Check boxes for a list. A newly checked item comes last. */
export function checklistField(wizard, field, legend, options, hint) {
  if (!wizard.has(field)) return null;
  const chosen = listOf(wizard.value(field));
  const toggle = (value, isOn) => {
    const others = chosen.filter((item) => item !== value);
    wizard.set({ [field]: [...others, ...isOn ? [value] : []].join(",") });
  };
  // An item that has left the cluster stays in the list, so that the user can uncheck it.
  const gone = chosen.filter((value) => !options.some((option) => option.value === value));
  const all = [...options, ...gone.map((value) => ({ value, text: t("No longer in the configuration") }))];
  const cards = all.map((option) => optionCard(wizard, field, option, {
    type: "checkbox",
    checked: chosen.includes(option.value),
    onchange: (event) => toggle(option.value, event.target.checked),
  }));
  return optionGroup(wizard, field, legend, cards, hint);
}

/** Puts fields side by side where the window is wide enough. */
export const columns = (...fields) => fields.some(Boolean) && h("div.columns", fields);
