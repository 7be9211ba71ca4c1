// Tells that another editor has applied a change, and lets the user decide each field that both have changed.
import { h } from "../base/dom.js";
import { t } from "../base/language.js";
import { banner, button, card } from "../base/widgets.js";
import { nameOf } from "./paths.js";

function asText(value) {
  if (typeof value === "string") return value;
  if (Array.isArray(value)) return `[${value.map(asText).join(", ")}]`;
  return `{${Object.entries(value).map(([key, child]) => `${key}: ${asText(child)}`).join(", ")}}`;
}

function choice(conflict, index) {
  const option = (side, label) => h("label.check",
    h("input", {
      type: "radio",
      name: `conflict ${index}`,
      checked: conflict.keep === side,
      onchange: () => { conflict.keep = side; },
    }),
    h("span", label, " ", conflict[side] ? h("code", asText(conflict[side])) : h("em", t("removed or empty"))));
  return h("fieldset.conflict", { key: index },
    h("legend", h("code", nameOf(conflict.path) || conflict.file)),
    option("mine", t("Your draft:")),
    option("theirs", t("Active configuration:")));
}

/** `version` is that of the cluster's active configuration. */
export function mergePrompt(draft, version) {
  if (!draft.changed || !(version > draft.version)) return null;
  const headline = t("Configuration {n} was applied while you were editing.", { n: version });
  const merge = (props) => button(t("Merge"), () => draft.merge(), props);
  if (!draft.conflicts.length) {
    const advice = t("Your draft is kept. Merge the other changes into it before you apply it.");
    return banner("warn", h("div", h("strong", headline), h("p", advice)), merge());
  }
  const explanation = t("It changes these fields too. All other changes of both sides are kept.");
  const undecided = draft.conflicts.some((conflict) => !conflict.keep);
  return card(t("Choose what to keep"), null,
    h("p", { role: "status" }, headline, " ", explanation),
    draft.conflicts.map(choice),
    h("div.tools", merge({ class: "primary", disabled: undecided })));
}
