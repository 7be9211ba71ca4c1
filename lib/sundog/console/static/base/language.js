// Translation and time formats. sundog/language/ describes the catalogue, and translates in the same way.
import { redraw } from "./dom.js";

export const LANGUAGES = JSON.parse(document.documentElement.dataset.languages);
const PLACE = /\{(\w+)\}/g;
const PHRASES = ["why", "what", "check", "age"];
const MATCHES = { why: ".+?", what: ".+?", check: ".+?", age: ".+?", text: ".+?", names: "[^ ]+?(?:, [^ ]+?)*" };
// In a key with this much text of its own, a name may also be several words.
const DISTINCTIVE_LENGTH = 14;
const MAX_CLAUSE_LENGTH = 600;
const MAX_REMEMBERED = 20000;
// Stands for the cause while the text around it is translated.
const CAUSE_MARK = "\ufffc";

export let language = "en";
let catalogue = new Map();
let codes = {};
let templates = [];
const expressions = new Map();
const remembered = new Map();

export function preferredLanguage() {
  const wishes = [localStorage.language, ...navigator.languages.map((tag) => tag.split("-")[0])];
  return wishes.find((code) => code in LANGUAGES) ?? "en";
}

export async function setLanguage(code) {
  const load = async (name) => code === "en" ? {} : (await fetch(`language/${name}.json`)).json();
  const [texts, tables] = await Promise.all([load(code), load(`${code}.codes`)]);
  catalogue = new Map(Object.entries(texts));
  codes = tables;
  templates = rankKeys([...catalogue.keys()]);
  remembered.clear();
  document.documentElement.lang = language = code;
  redraw();
}

const kindOf = (name) => name.replace(/\d+$/, "");
const fill = (template, values) => template.replace(PLACE, (place, name) => values[name] ?? place);

/** Returns the keys that have placeholders, each with its longest literal part. The most specific come first. */
function rankKeys(keys) {
  const ranked = keys.filter((key) => key.search(PLACE) >= 0).map((key) => {
    const literals = key.split(/\{\w+\}/).sort((a, b) => b.length - a.length);
    return { key, literal: literals[0], length: literals.join("").length };
  });
  return ranked.filter(({ length }) => length > 0).sort((a, b) => b.length - a.length);
}

function compile(key, namePattern) {
  const parts = key.split(PLACE).map((part, index, all) => {
    if (index % 2 === 0) return part.replace(/[^\w\s]/g, "\\$&");
    const isRepeated = all.slice(0, index).some((earlier, place) => place % 2 && earlier === part);
    return isRepeated ? `\\k<${part}>` : `(?<${part}>${MATCHES[kindOf(part)] ?? namePattern})`;
  });
  return new RegExp(`^${parts.join("")}$`);
}

/** Returns the first key that matches the text, and the values of its placeholders. */
function match(text, keys) {
  for (const { key, literal, length } of keys) {
    if (!text.includes(literal)) continue;
    if (!expressions.has(key)) {
      const names = length >= DISTINCTIVE_LENGTH ? ["[^ ]+?", "(?:(?!: ).)+?"] : ["[^ ]+?"];
      expressions.set(key, names.map((name) => compile(key, name)));
    }
    for (const expression of expressions.get(key)) {
      const values = expression.exec(text)?.groups;
      if (values) return { key, values };
    }
  }
  return null;
}

/** Translates the values of placeholders, except names and somebody's own text. */
function translateValues(values) {
  const isPhrase = (kind, value) => PHRASES.includes(kind) || (value.includes(" ") && !(kind in MATCHES));
  return Object.fromEntries(Object.entries(values).map(([name, value]) =>
    [name, isPhrase(kindOf(name), value) ? translate(value) : value]));
}

function translateClause(text, firstKeys) {
  if (catalogue.has(text) || !text.includes(" ") || text.length > MAX_CLAUSE_LENGTH) return catalogue.get(text) ?? text;
  const found = match(text, firstKeys) ?? match(text, templates);
  return found ? t(found.key, translateValues(found.values)) : text;
}

const depth = (text) => text.split("(").length - text.split(")").length;

function isOneClause(text) {
  const phrase = text.length <= MAX_CLAUSE_LENGTH && match(text, templates)?.values.why || "";
  return phrase.includes("; ") && depth(phrase) === 0;
}

/** Splits at semicolons, except within parentheses that belong to the {why} of a key, as in "failed ({why})". */
function splitClauses(text) {
  const clauses = [];
  let parts = [];
  for (const part of text.split("; ")) {
    parts.push(part);
    const whole = parts.join("; ");
    if (depth(whole) > 0) continue;
    clauses.push(...parts.length > 1 && isOneClause(whole) ? [whole] : parts);
    parts = [];
  }
  return [...clauses, ...parts];
}

/** Translates a line clause by clause. The `preferred` keys are tried before all others. */
function translateLine(text, preferred = []) {
  if (catalogue.has(text)) return catalogue.get(text);
  const firstKeys = rankKeys(preferred);
  // A Japanese sentence ends in hiragana, and takes a full stop.
  const join = (line, clause) => `${line}${/[ぁ-ん]$/.test(line) ? "。" : "; "}${clause}`;
  return splitClauses(text).map((clause) => translateClause(clause, firstKeys)).reduce(join);
}

/** Every redraw shows the same texts again, so their translations are kept. */
function remember(key, compute) {
  if (remembered.size > MAX_REMEMBERED) remembered.clear();
  const text = remembered.get(key) ?? compute();
  remembered.set(key, text);
  return text;
}

/** Translates one of the console's own texts. */
export function t(key, values = {}) {
  return fill(catalogue.get(key) ?? key, values);
}

/** Translates English text from a cluster that comes without a code. */
export function translate(text) {
  if (!text || !catalogue.size || typeof text !== "string") return text ?? "";
  return remember(text, () => translateLine(text));
}

/** Returns each English clause that the cause's fields can fill, with its translation. */
function renderCause(cause) {
  const fields = { ...cause, why: cause.detail, text: cause.detail };
  return Object.entries(codes.causes?.[cause.code] ?? {}).flatMap(([english, translated]) => {
    const names = [...english.matchAll(PLACE)].map((place) => place[1]).filter((name) => name !== "check");
    if (!names.every((name) => fields[name])) return [];
    const originals = Object.fromEntries(names.map((name) => [name, String(fields[name])]));
    const values = translateValues(originals);
    const checks = english.includes("{check}") ? renderCause({ ...cause, code: "resource-failed" }) : [["", ""]];
    return checks.map(([check, translatedCheck]) =>
      [fill(english, { ...originals, check }), fill(translated, { ...values, check: translatedCheck })]);
  });
}

/** Translates the text of a record by its code and its cause, as sundog/language/records.py describes. */
function translateRecord(text, kind, code, cause) {
  if (!text || !catalogue.size) return text ?? "";
  return remember(`${code}\n${cause?.code}\n${text}`, () => {
    const clauses = Object.keys(codes[kind]?.[code] ?? {});
    const padded = `: ${text}; `;
    for (const [english, translated] of cause ? renderCause(cause) : []) {
      const at = padded.lastIndexOf(`: ${english}; `);
      if (at < 0 || text.includes(CAUSE_MARK)) continue;
      const marked = translateLine(`${padded.slice(0, at)}: ${CAUSE_MARK}`.slice(2), clauses);
      const head = marked.replace(CAUSE_MARK, () => translated);
      const after = padded.slice(at + english.length + 4, -2);
      return after ? `${head}。${translateLine(after, clauses)}` : head;
    }
    return translateLine(text, clauses);
  });
}

/** Translates a reason by its cause, as in `reasonText(group.why, group.cause)`. */
export const reasonText = (text, cause) => translateRecord(text, "", "", cause);

/** Translates a journal entry. An operator's note stays as it was written. */
export function eventText({ code, text, fields }) {
  return code === "NOTE" ? text : translateRecord(text, "events", code, fields?.cause);
}

/** Translates the `message` or the `remedy` of a health problem. */
export const problemText = (problem, key = "message") => translateRecord(problem[key], "problems", problem.code);

export function formatDuration(seconds) {
  if (seconds == null) return "–";
  if (seconds >= 172800) return t("{n} d", { n: Math.floor(seconds / 86400) });
  if (seconds >= 7200) return t("{n} h", { n: Math.floor(seconds / 3600) });
  if (seconds >= 120) return t("{n} min", { n: Math.floor(seconds / 60) });
  if (seconds >= 1) return t("{n} s", { n: seconds < 10 ? Number(seconds.toFixed(1)) : Math.floor(seconds) });
  return t("{n} ms", { n: Number((seconds * 1000).toFixed(seconds < 0.01 ? 1 : 0)) });
}

export function formatBytes(count) {
  if (count == null) return "–";
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let [value, power] = [count, 0];
  while (value >= 1023.5 && power < units.length - 1) [value, power] = [value / 1024, power + 1];
  return `${value.toFixed(power && value < 9.95 ? 1 : 0)} ${units[power]}`;
}

export const BROWSER_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;
export const timeZone = () => localStorage.zone === "UTC" ? "UTC" : BROWSER_ZONE;

/** Formats seconds since 1970 or an ISO time in the selected time zone, as 2026-03-01 12:03:10. */
export function formatTime(instant) {
  const at = new Date(typeof instant === "number" ? instant * 1000 : instant);
  if (!instant || isNaN(at)) return "–";
  const behind = timeZone() === "UTC" ? 0 : at.getTimezoneOffset();
  return new Date(at - behind * 60000).toISOString().slice(0, 19).replace("T", " ");
}
