// The inputs of the form: a text field, a pick-list if the values are known, and a list of either.
import { h } from "../base/dom.js";
import { t } from "../base/language.js";
import { button, select } from "../base/widgets.js";
import { literalDefault } from "./help.js";
import { hasErrors, nameOf, namesIn, zonesOfGroup } from "./paths.js";

const PAST_THE_END = 1e6;
const VERBATIM = { spellcheck: "false", autocomplete: "off", autocapitalize: "none" };

export const inputId = (path) => `field:${encodeURIComponent(nameOf(path))}`;

export function removeButton(draft, path) {
  // After an edit an index may refer to another item, so a second click has to wait.
  const remove = () => (draft.settled || typeof path.at(-1) === "string") && draft.edit(path, { value: null });
  return button("×", remove, { class: "remove", "aria-label": t("Remove {name}", { name: nameOf(path) }) });
}

/** Returns all values that the field accepts, or undefined if it takes free text. */
function choicesOf(draft, schema, path) {
  if (schema.names) return namesIn(draft, schema.names, path);
  // A boolean has many spellings, and the first two are the usual ones.
  const words = schema.enum?.includes(true) ? schema.enum.slice(0, 2) : schema.enum;
  return words?.map(String);
}

function suggestionsOf(draft, schema, path) {
  const isZoneOfGroup = path[0] === "groups" && path.at(-1) === "zone" && schema.defaultText;
  return isZoneOfGroup ? zonesOfGroup(draft, path) : schema.suggest ?? [];
}

function pickList({ placeholder, size, ...props }, choices) {
  const values = new Set([...choices, props.value].filter(Boolean));
  return select(props, [["", placeholder || "–"], ...values]);
}

export function input(draft, schema, path, value, more = {}) {
  const fallback = literalDefault(schema);
  const props = {
    id: inputId(path),
    "aria-label": nameOf(path),
    "aria-invalid": hasErrors(draft, path),
    value: typeof value === "string" ? value : "",
    onchange: (event) => draft.edit(path, { value: event.target.value.trim() || null }),
    ...more,
  };
  const choices = choicesOf(draft, schema, path);
  const placeholder = fallback && t("Default ({name})", { name: fallback });
  if (choices) return pickList({ placeholder, ...props }, choices);
  const suggestions = suggestionsOf(draft, schema, path);
  const list = suggestions.length > 0 && `list:${inputId(path)}`;
  return [
    h("input", { placeholder: fallback, ...props, list, ...VERBATIM }),
    list && h("datalist", { id: list }, suggestions.map((text) => h("option", { key: text, value: text }))),
  ];
}

/** Returns an input for each item of a list, and one that adds an item. `more` are the properties of that one. */
export function items(draft, schema, path, value, more) {
  const present = Array.isArray(value) ? value : [];
  const add = ({ target }) => {
    if (target.value.trim()) draft.edit([...path, PAST_THE_END], { value: target.value.trim() });
    target.value = "";
  };
  const unused = choicesOf(draft, schema.items, path)?.filter((choice) => !present.includes(choice));
  const itemInput = (item, index) => h("span.item", { key: index },
    input(draft, schema.items, [...path, index], item, { size: Math.max(item.length ?? 0, 3) }),
    removeButton(draft, [...path, index]));
  const adding = { ...more, key: "new", placeholder: t("Add…"), size: 8, onchange: add };
  return h("div.items",
    present.map(itemInput),
    input(draft, unused ? { enum: unused } : schema.items, path, "", adding));
}

/** Returns the input for a keyword that may replace a list or a section, as in `nodes: any` or `watch: off`. */
export function shortForm(draft, schema, path, value) {
  const other = schema.anyOf?.find((candidate) => candidate.enum) ?? schema.if;
  if (!other) return null;
  const words = other.enum?.includes(true) ? ["on", "off"] : other.enum ?? [other.const];
  return input(draft, { enum: words }, path, value, {
    id: null,
    "aria-label": t("Short form of {name}", { name: nameOf(path) }),
    placeholder: schema.if ? t("As listed") : t("As set below"),
  });
}
