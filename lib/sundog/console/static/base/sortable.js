// A table that the user can sort by a column, and in which rows can be selected for an action.
import { h } from "./dom.js";
import { t } from "./language.js";
import { filter, setFilter } from "./route.js";
import { acting, button, paged, scrollingTable } from "./widgets.js";

const collator = new Intl.Collator(undefined, { numeric: true });
/** The keys of the selected rows, by the table's id. */
const selections = new Map();

// A selection must not be carried to the rows of the same names in another cluster.
addEventListener("hashchange", () => selections.clear());

function compare(a, b) {
  if (typeof a === "number" || typeof b === "number") return (a ?? -Infinity) - (b ?? -Infinity) || 0;
  return collator.compare(a ?? "", b ?? "");
}

/** The order is part of the URL: ?ID-sort=COLUMN, with a minus sign for the descending order. */
function orderOf(id) {
  const text = filter(`${id}-sort`);
  return { name: text.replace(/^-/, ""), descending: text.startsWith("-") };
}

function sorted(items, columns, { name, descending }) {
  const valueOf = columns.find((column) => column.name === name)?.sort;
  if (!valueOf) return items;
  const sign = descending ? -1 : 1;
  return [...items].sort((a, b) => sign * compare(valueOf(a), valueOf(b)));
}

function columnHead(id, { name, label, sort }) {
  if (!sort) return h("th", { scope: "col" }, label);
  const order = orderOf(id);
  const isChosen = order.name === name;
  const direction = order.descending ? "descending" : "ascending";
  const next = isChosen && !order.descending ? `-${name}` : name;
  return h("th.sortable", { scope: "col", "aria-sort": isChosen ? direction : null },
    button(label, () => setFilter(`${id}-sort`, next)));
}

/** Returns the table's selection. A row that a filter hides is dropped, so that no action reaches it unseen. */
function selectionOf(id, keys) {
  const before = selections.get(id) ?? new Set();
  selections.set(id, new Set(keys.filter((key) => before.has(key))));
  return selections.get(id);
}

/** Returns a check box that selects all of `keys`. */
function selector(id, label, keys) {
  const count = keys.filter((key) => selections.get(id).has(key)).length;
  const onchange = (event) => {
    for (const key of keys) selections.get(id)[event.target.checked ? "add" : "delete"](key);
  };
  return h("input", {
    type: "checkbox",
    "aria-label": label,
    checked: count === keys.length,
    indeterminate: count > 0 && count < keys.length,
    onchange,
  });
}

function selectionBar(id, chosen, actions) {
  return h("div.selection", { role: "group", "aria-label": t("Selection") },
    h("strong", { role: "status" }, t("{n} selected", { n: chosen.length })),
    actions(chosen),
    button(t("Clear the selection"), () => selections.delete(id), { class: "quiet" }));
}

/**
 * Returns a table of `items`, in their given order until the user sorts it.
 *
 * `id` is a word that is unique on the page, `label` names the table, and `keyOf(item)` identifies a row.
 * `nameOf(item)` names a row for screen readers, if its key does not. `classOf(item)` may give it a class.
 * A column is {name, label, cell(item), sort(item)}: `sort` returns a text or number, and may be left out. The first
 * column heads the rows, and a column that is `false` is skipped. With `actions(items)`, which returns buttons, the
 * rows have check boxes. With `pageSize`, the rows come in pages.
 */
export function sortableTable({ id, label, columns, items, keyOf, nameOf = keyOf, classOf, actions, pageSize }) {
  const [first, ...others] = columns.filter(Boolean);
  const ordered = sorted(items, [first, ...others], orderOf(id));
  const keys = ordered.map(keyOf);
  const selection = selectionOf(id, actions ? keys : []);
  const heads = [
    actions && h("td.select", selector(id, t("Select all {n}", { n: keys.length }), keys)),
    [first, ...others].map((column) => columnHead(id, column)),
  ];
  const line = (item) => {
    const key = keyOf(item);
    return h("tr", { key, class: selection.has(key) ? "selected" : classOf?.(item) },
      actions && h("td.select", selector(id, t("Select {name}", { name: nameOf(item) }), [key])),
      h("th", { scope: "row" }, first.cell(item)),
      others.map((column) => h("td", { "data-label": column.label }, acting(nameOf(item), column.cell(item)))));
  };
  const show = (page) => scrollingTable(label, heads, page.map(line));
  return [
    pageSize ? paged(ordered, pageSize, show) : show(ordered),
    selection.size > 0 && selectionBar(id, ordered.filter((item) => selection.has(keyOf(item))), actions),
  ];
}
