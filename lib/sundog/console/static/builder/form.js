// Builds forms from the JSON Schema of cluster.yaml, which the types define themselves. No type is named here.
import { h } from "../base/dom.js";
import { translate, t } from "../base/language.js";
import { stateName } from "../base/states.js";
import { button, select } from "../base/widgets.js";
import { helpOf, titleOf } from "./help.js";
import { input, inputId, items, removeButton, shortForm } from "./inputs.js";
import { hasErrors, isMapping, nameOf, namesIn, problemsBelow } from "./paths.js";

const longForm = (schema) => schema.anyOf?.find((candidate) => candidate.type) ?? schema.else ?? schema;
const branchOf = (schema, type) => schema.allOf?.find((branch) => branch.if.properties.type.const === type)?.then;

function isNested(schema) {
  return schema.type === "object" || Boolean(schema.anyOf?.some(isNested) || (schema.items && isNested(schema.items)));
}

/** Returns the types that the cluster's platform has, and the one that is already chosen. */
function offeredTypes(schema, chosen) {
  return schema.properties.type.enum.filter((type) => type === chosen || !branchOf(schema, type)?.unused);
}

/** Returns the options of a pick-list of types. */
function typeOptions(schema) {
  return offeredTypes(schema).map((type) => [type, `${type} – ${translate(branchOf(schema, type).title)}`]);
}

function problemNotes(problems) {
  return problems.map((problem) =>
    h("small.state", { class: problem.severity === "error" ? "bad" : "warn" }, translate(problem.text)));
}

function field(draft, schema, path, value, required, tools) {
  const long = longForm(schema);
  const id = inputId(path);
  const help = helpOf(schema, long.type === "array" ? long.items : long, `help:${id}`);
  const described = { "aria-describedby": help ? `title:${id} help:${id}` : null };
  const controls = long.items && (long.type === "array" || Array.isArray(value))
    ? [items(draft, long, path, value, described), shortForm(draft, schema, path, value)]
    : input(draft, long, path, value, { ...described, "aria-required": Boolean(required) });
  return h("div.entry", { key: path.at(-1) },
    h("label", { for: id, id: `title:${id}` },
      titleOf(schema, path.at(-1)),
      required && h("abbr", { title: t("required") }, " *")),
    h("div", h("div.controls", controls, tools), problemNotes(problemsBelow(draft, path)), help));
}

/** Returns a collapsible section. Only open sections are drawn, so that 500 groups cost 500 lines. */
function fold(draft, key, head, content, tools) {
  const open = draft.opened.has(key);
  const toggle = () => open ? draft.opened.delete(key) : draft.opened.add(key);
  return h("div.fold", { key, "data-path": key },
    h("div.fold-head", button(head, toggle, { "aria-expanded": open }), tools),
    open && h("div.fold-body", content()));
}

function section(draft, schema, path, value) {
  const chosen = branchOf(schema, value.type) ?? schema;
  // The key `type` offers all types, and links to the manual of the chosen one.
  const offered = schema.allOf && { ...schema.properties.type, enum: offeredTypes(schema, value.type) };
  const type = offered && { type: { ...offered, ...chosen.manual && { manual: chosen.manual } } };
  const isRequired = (key) => Boolean(chosen.required?.includes(key));
  const keys = Object.entries({ ...chosen.properties, ...type })
    .filter(([key, child]) => !child.unused || key in value)
    .sort((a, b) => isNested(a[1]) - isNested(b[1]));
  const used = keys.filter(([key]) => key in value || isRequired(key));
  const usual = keys.filter((pair) => used.includes(pair) || isMapping(pair[1].additionalProperties) || pair[1].else);
  const isUnknown = (key) => chosen.additionalProperties === false && !(key in chosen.properties);
  const more = `${nameOf(path)}+`;
  const foldable = used.length > 0 && keys.length > usual.length;
  const all = !foldable || draft.opened.has(more);
  const toggle = () => all ? draft.opened.delete(more) : draft.opened.add(more);
  if (!used.length) draft.opened.add(more);
  return [
    (all ? keys : usual).map(([key, child]) => entry(draft, child, [...path, key], value[key], isRequired(key))),
    Object.keys(value).filter(isUnknown).map((key) =>
      field(draft, {}, [...path, key], value[key], false, removeButton(draft, [...path, key]))),
    foldable && button(all ? t("Fewer settings") : t("More settings"), toggle, { key: more, class: "quiet" }),
  ];
}

function emptyValue(item) {
  if (item.type === "array") return [];
  return isNested(item) ? {} : "";
}

/** Returns the input for the name of a new entry: a pick-list if it must be that of a node. */
function nameInput(draft, schema, path, value) {
  const props = { name: "name", required: true, "aria-label": t("New name in {name}", { name: nameOf(path) }) };
  if (schema.keyNames) {
    const free = namesIn(draft, schema.keyNames, path).filter((name) => !Object.hasOwn(value, name));
    return select(props, [["", t("Node")], ...free]);
  }
  const oninput = (event) => event.target.setCustomValidity("");
  return h("input", { ...props, autocomplete: "off", placeholder: t("Name"), oninput });
}

/** Returns the form that adds an entry to a mapping of names or to a list of sections. */
function adder(draft, schema, item, path, value) {
  const named = !Array.isArray(value);
  const submit = (event) => {
    event.preventDefault();
    const { name, type } = event.target.elements;
    const step = named ? name.value.trim() : value.length;
    if (Object.hasOwn(value, step)) {
      name.setCustomValidity(t("the name {name} is taken", { name: step }));
      return name.reportValidity();
    }
    draft.edit([...path, step], { value: type ? { type: type.value } : emptyValue(item) });
    draft.opened.add(nameOf([...path, step]));
    event.target.reset();
  };
  const typeLabel = t("New type in {name}", { name: nameOf(path) });
  return h("form.controls.adder", { key: "+", onsubmit: submit },
    named && nameInput(draft, schema, path, value),
    item.allOf && select({ name: "type", "aria-label": typeLabel }, typeOptions(item)),
    h("button", t("Add to {name}", { name: schema.title ? translate(schema.title) : path.at(-1) })));
}

function rename(draft, path) {
  const onchange = ({ target }) => {
    const name = target.value.trim();
    // The field goes away with the old name. If the new one is refused, it shows what the draft still has.
    target.value = path.at(-1);
    if (name === path.at(-1)) return;
    draft.edit(path, { name });
    draft.opened.add(nameOf([...path.slice(0, -1), name]));
  };
  const label = t("Name of {name}", { name: nameOf(path) });
  const id = `name:${inputId(path)}`;
  return h("div.entry",
    h("label", { for: id }, h("strong", t("Name"))),
    h("div",
      h("div.controls", h("input", { id, value: path.at(-1), "aria-label": label, onchange })),
      h("p.help", t("Every key that refers to this name changes with it"))));
}

function body(draft, schema, path, value) {
  const item = schema.items ?? (schema.properties ? null : schema.additionalProperties);
  const mapping = isMapping(value) ? value : {};
  if (!item) return section(draft, schema, path, mapping);
  const list = Array.isArray(value) ? value : [];
  const children = schema.items ? [...list.entries()] : Object.entries(mapping);
  return [
    children.map(([step, child]) => entry(draft, item, [...path, step], child, false, true)),
    adder(draft, schema, item, path, schema.items ? list : mapping),
  ];
}

/** `own` is true if the operator added the entry, and may rename or remove it. */
function entry(draft, schema, path, value, required, own = false) {
  const siteValue = isMapping(value) && schema.patternProperties?.["."];
  if (siteValue) schema = { ...schema, type: "object", additionalProperties: siteValue };
  if (!isNested(schema)) return field(draft, schema, path, value, required, own && removeButton(draft, path));
  const long = longForm(schema);
  const step = path.at(-1);
  const counted = !long.properties && Object.keys(value ?? {}).length;
  const remark = typeof value === "string" ? value : counted || (typeof value?.type === "string" && value.type);
  const head = [
    titleOf(schema, step),
    remark && h("span.tag", remark),
    hasErrors(draft, path) && h("span.state.bad", stateName("error")),
  ];
  const content = () => [
    helpOf(schema, {}),
    problemNotes(problemsBelow(draft, path).filter((problem) => problem.path.length === path.length)),
    own && typeof step === "string" && rename(draft, path),
    shortForm(draft, schema, path, value),
    body(draft, long, path, value),
  ];
  const removable = own || (value !== undefined && !required && !counted);
  return fold(draft, nameOf(path), head, content, removable && removeButton(draft, path));
}

export function form(draft) {
  const { values } = draft.report;
  if (!isMapping(values)) return h("p.empty", t("The form is unavailable until the text is valid YAML."));
  return section(draft, draft.schema, [], values);
}

/** Opens every fold on the way to `path`. */
export function reveal(draft, path) {
  path.forEach((_, at) => draft.opened.add(nameOf(path.slice(0, at + 1))));
}
