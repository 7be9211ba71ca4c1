// The help for a field: its title, meaning, default and manual page (console/builder/field_help.py).
import { h } from "../base/dom.js";
import { language, t, translate } from "../base/language.js";

const LITERAL = /^`([^`]*)`$/;

function capitalised(text) {
  // A Japanese text that begins with a Latin letter begins with a name, such as fsck.
  return language === "en" ? text.replace(/^[a-z](?=[a-z]*[ :;])/, (first) => first.toUpperCase()) : text;
}

/** Renders text in which `backticks` mark code. */
function phrase(text) {
  return text.split("`").map((part, index) => index % 2 ? h("code", part) : part);
}

/** Returns the field's title and its key in cluster.yaml, or only the name if the operator has chosen it. */
export function titleOf(schema, step) {
  if (!schema.title || schema.title === step) return h("strong", typeof step === "number" ? step + 1 : step);
  return [h("strong", translate(schema.title)), " ", h("code.key", step)];
}

/** Returns the default if it is a value that could be typed, or else an empty string. */
export const literalDefault = (schema) => LITERAL.exec(schema.defaultText ?? "")?.[1] ?? "";

export function manualLink(schema) {
  const label = t("Manual: {name}", { name: translate(schema.title) });
  return h("a", { href: `manual/${schema.manual}`, target: "sundog-manual", "aria-label": label }, t("Manual"));
}

function exampleOf(value) {
  if (value.type === "integer") return t("Range: {first} to {last}", { first: value.minimum, last: value.maximum });
  return value.example && `${t("Example:")} ${translate(value.example)}`;
}

/** Returns the lines below a field. `value` is the schema of its value, or of each of its items. */
export function helpOf(schema, value, id) {
  const example = exampleOf(value);
  if (!schema.meaning && !example) return null;
  return h("div.help", { id },
    schema.meaning && h("p", phrase(capitalised(translate(schema.meaning)))),
    h("p.help-facts",
      schema.defaultText && h("span", t("Default:"), " ", phrase(translate(schema.defaultText))),
      example && h("span", example),
      schema.manual && manualLink(schema)));
}
