// Builds forms from the JSON Schema of cluster.yaml, which the types define themselves. No type is named here.
import { h } from "../base/dom.js";
import { translate, t } from "../base/language.js";
import { button, prose, select } from "../base/widgets.js";

const PAST_THE_END = 1e6;
const isMapping = (value) => value?.constructor === Object;
const nameOf = (path) => path.join(".");
const typesOf = (schema) => schema.allOf && schema.properties.type.enum;
const isNested = (schema) => schema.type === "object" || Boolean(schema.anyOf?.some(isNested) || (schema.items && isNested(schema.items)));
const problemsBelow = (draft, path) => draft.report.problems.filter((candidate) => path.every((step, at) => candidate.path[at] === step));

function removeButton(draft, path) {
  // After an edit an index may refer to another item, so a second click has to wait.
  const remove = () => (draft.settled || typeof path.at(-1) === "string") && draft.edit(path, { value: null });
  return button("×", remove, { class: "remove", "aria-label": t("Remove {name}", { name: nameOf(path) }) });
}

function input(draft, schema, path, value, more = {}) {
  const props = { id: `field:${encodeURIComponent(nameOf(path))}`, "aria-label": nameOf(path), value: typeof value === "string" ? value : "",
    "aria-invalid": problemsBelow(draft, path).some((candidate) => candidate.severity === "error"),
    onchange: (event) => draft.edit(path, { value: event.target.value.trim() || null }), ...more };
  if (!schema.enum) return h("input", { ...props, spellcheck: "false", autocomplete: "off", autocapitalize: "none" });
  // A boolean has many spellings, and the first two are the usual ones.
  const words = schema.enum.includes(true) ? schema.enum.slice(0, 2) : schema.enum;
  return select(props, [["", "–"], ...new Set([...words.map(String), props.value].filter(Boolean))]);
}

function items(draft, schema, path, value) {
  const add = ({ target }) => {
    if (target.value.trim()) draft.edit([...path, PAST_THE_END], { value: target.value.trim() });
    target.value = "";
  };
  return h("div.items", (Array.isArray(value) ? value : []).map((item, index) =>
    h("span.item", { key: index }, input(draft, schema.items, [...path, index], item, { size: Math.max(item.length ?? 0, 3) }),
      removeButton(draft, [...path, index]))),
  input(draft, schema.items, path, "", { key: "new", placeholder: t("Add…"), size: 8, onchange: add }));
}

/** Returns the input for a keyword that may replace a list or a section, as in `nodes: any` or `watch: off`. */
function shortForm(draft, schema, path, value) {
  const other = schema.anyOf?.find((candidate) => candidate.enum) ?? schema.if;
  const words = other?.enum?.includes(true) ? ["on", "off"] : other?.enum ?? [other?.const];
  return other && input(draft, { enum: words }, path, value, { id: null, "aria-label": t("Short form of {name}", { name: nameOf(path) }) });
}

const longForm = (schema) => schema.anyOf?.find((candidate) => candidate.type) ?? schema.else ?? schema;

function field(draft, schema, path, value, required, tools) {
  const long = longForm(schema);
  const hint = schema.description ?? long.items?.description ?? (long.type === "integer" ? `${long.minimum} – ${long.maximum}` : "");
  return h("div.entry", { key: path.at(-1) },
    h("label", { for: `field:${encodeURIComponent(nameOf(path))}` }, path.at(-1), required && h("abbr", { title: t("required") }, " *")),
    h("div", h("div.controls", long.items ? [items(draft, long, path, value), shortForm(draft, schema, path, value)]
      : input(draft, long, path, value, { "aria-required": Boolean(required) }), tools),
    hint && h("small.muted", prose(hint)),
    problemsBelow(draft, path).map((candidate) => h("small.state", { class: candidate.severity === "error" ? "bad" : "warn" }, translate(candidate.text)))));
}

/** Returns a collapsible section. Only open sections are drawn, so that 500 groups cost 500 lines. */
function fold(draft, key, head, content, tools) {
  const open = draft.opened.has(key);
  return h("div.fold", { key, "data-path": key }, h("div.fold-head",
    button(head, () => open ? draft.opened.delete(key) : draft.opened.add(key), { "aria-expanded": open }), tools),
  open && h("div.fold-body", content()));
}

function section(draft, schema, path, value) {
  const chosen = schema.allOf?.find((candidate) => candidate.if.properties.type.const === value.type)?.then ?? schema;
  const keys = Object.entries({ ...chosen.properties, ...schema.allOf && schema.properties }).filter(([, candidate]) => !candidate.not)
    .sort((a, b) => isNested(a[1]) - isNested(b[1]));
  const draw = ([key, candidate]) => entry(draft, candidate, [...path, key], value[key], chosen.required?.includes(key));
  const used = keys.filter(([key]) => key in value || chosen.required?.includes(key));
  const unknown = chosen.additionalProperties === false ? Object.keys(value).filter((key) => !(key in chosen.properties)) : [];
  const more = `${nameOf(path)}+`;
  const usual = keys.filter((candidate) => used.includes(candidate) || isMapping(candidate[1].additionalProperties) || candidate[1].else);
  const foldable = used.length > 0 && keys.length > usual.length;
  const all = !foldable || draft.opened.has(more);
  if (!used.length) draft.opened.add(more);
  return [
    (all ? keys : usual).map(draw),
    unknown.map((key) => field(draft, {}, [...path, key], value[key], false, removeButton(draft, [...path, key]))),
    foldable && button(all ? t("Fewer settings") : t("More settings"), () => all ? draft.opened.delete(more) : draft.opened.add(more),
      { key: more, class: "quiet" }),
  ];
}

/** Returns the form that adds an entry to a mapping of names or to a list of sections. */
function adder(draft, item, path, value) {
  const named = !Array.isArray(value);
  const submit = (event) => {
    event.preventDefault();
    const { name, type } = event.target.elements;
    const step = named ? name.value.trim() : value.length;
    if (Object.hasOwn(value, step)) {
      name.setCustomValidity(t("the name {name} is taken", { name: step }));
      return name.reportValidity();
    }
    draft.edit([...path, step], { value: type ? { type: type.value } : item.items ? [] : isNested(item) ? {} : "" });
    draft.opened.add(nameOf([...path, step]));
    event.target.reset();
  };
  return h("form.controls.adder", { key: "+", onsubmit: submit },
    named && h("input", { name: "name", required: true, autocomplete: "off", placeholder: t("Name"),
      "aria-label": t("New name in {name}", { name: nameOf(path) }), oninput: (event) => event.target.setCustomValidity("") }),
    typesOf(item) && select({ name: "type", "aria-label": t("New type in {name}", { name: nameOf(path) }) }, typesOf(item)),
    h("button", t("Add to {name}", { name: path.at(-1) })));
}

function rename(draft, path) {
  const onchange = ({ target }) => {
    draft.edit(path, { name: target.value.trim() });
    draft.opened.add(nameOf([...path.slice(0, -1), target.value.trim()]));
  };
  return h("label.entry", h("span", t("Name")), h("input", { value: path.at(-1), onchange }));
}

function body(draft, schema, path, value) {
  const item = schema.items ?? (schema.properties ? null : schema.additionalProperties);
  const held = schema.items ? (Array.isArray(value) ? value : []) : isMapping(value) ? value : {};
  if (!item) return section(draft, schema, path, held);
  return [(schema.items ? [...held.entries()] : Object.entries(held)).map(([step, child]) =>
    entry(draft, item, [...path, step], child, false, true)), adder(draft, item, path, held)];
}

/** `own` is true if the operator added the entry, and may rename or remove it. */
function entry(draft, schema, path, value, required, own = false) {
  if (!isNested(schema)) return field(draft, schema, path, value, required, own && removeButton(draft, path));
  const errors = problemsBelow(draft, path).some((candidate) => candidate.severity === "error");
  const step = path.at(-1);
  const counted = !longForm(schema).properties && Object.keys(value ?? {}).length;
  const remark = typeof value === "string" ? value : counted || (typeof value?.type === "string" && value.type);
  return fold(draft, nameOf(path),
    [h("strong", typeof step === "number" ? step + 1 : step), remark && h("span.tag", remark), errors && h("span.state.bad", translate("error"))],
    () => [own && typeof step === "string" && rename(draft, path), shortForm(draft, schema, path, value), body(draft, longForm(schema), path, value)],
    (own || (value !== undefined && !required && !counted)) && removeButton(draft, path));
}

export function form(draft) {
  const { values } = draft.report;
  return isMapping(values) ? section(draft, draft.schema, [], values) : h("p.empty", t("The form is unavailable until the text is valid YAML."));
}

/** Opens every fold on the way to `path`. */
export function reveal(draft, path) {
  path.forEach((_, at) => draft.opened.add(nameOf(path.slice(0, at + 1))));
}
