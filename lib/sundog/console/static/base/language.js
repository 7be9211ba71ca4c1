// Translation and time formats. sundog/language/__init__.py describes the catalogue and matches sentences the same way.
import { redraw } from "./dom.js";

export const LANGUAGES = JSON.parse(document.documentElement.dataset.languages);
const PLACE = /\{(\w+)\}/g;
const PHRASES = ["why", "age"];
const MATCHES = { why: ".+?", age: ".+?", text: ".+?", names: "[^ ]+?(?:, [^ ]+?)*" };
const MAX_TEXT_LENGTH = 600;

export let language = "en";
let catalogue = new Map();
let templates = [];

export function preferredLanguage() {
  const wishes = [localStorage.language, ...navigator.languages.map((tag) => tag.split("-")[0])];
  return wishes.find((code) => code in LANGUAGES) ?? "en";
}

export async function setLanguage(code) {
  catalogue = new Map(code === "en" ? [] : Object.entries(await (await fetch(`language/${code}.json`)).json()));
  const literal = (key) => key.replace(PLACE, "").length;
  templates = [...catalogue.keys()].filter((key) => key.includes("{"))
    .sort((a, b) => literal(b) - literal(a)).map((key) => [pattern(key), key]);
  document.documentElement.lang = language = code;
  redraw();
}

function pattern(key) {
  const place = (name) => `(?<${name}>${MATCHES[name] ?? "[^ ]+?"})`;
  const parts = key.split(PLACE).map((part, index) => index % 2 ? place(part) : part.replace(/[^\w\s]/g, "\\$&"));
  return new RegExp(`^${parts.join("")}$`);
}

/** Translates one of the console's own texts. */
export function t(key, values = {}) {
  return (catalogue.get(key) ?? key).replace(PLACE, (place, name) => values[name] ?? place);
}

/** Translates a complete English sentence from a cluster. */
export function translate(text) {
  if (!text || !catalogue.size || text.length > MAX_TEXT_LENGTH) return text ?? "";
  return catalogue.get(text) ?? text.split("; ").map(clause).join("; ");
}

function clause(text) {
  if (catalogue.has(text)) return catalogue.get(text);
  for (const [expression, key] of templates) {
    const values = expression.exec(text)?.groups;
    if (!values) continue;
    for (const name of PHRASES) if (name in values) values[name] = clause(values[name]);
    return t(key, values);
  }
  return text;
}

export function formatDuration(seconds) {
  if (seconds == null) return "–";
  if (seconds >= 172800) return t("{n} d", { n: Math.floor(seconds / 86400) });
  if (seconds >= 7200) return t("{n} h", { n: Math.floor(seconds / 3600) });
  if (seconds >= 120) return t("{n} min", { n: Math.floor(seconds / 60) });
  if (seconds >= 1) return t("{n} s", { n: Number(seconds.toFixed(seconds < 10 ? 1 : 0)) });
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
