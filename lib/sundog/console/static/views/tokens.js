// The page of API tokens, where users create and revoke their own. An administrator sees those of all users.
import { openDialog } from "../actions/dialog.js";
import { call } from "../base/api.js";
import { h } from "../base/dom.js";
import { formatTime, t } from "../base/language.js";
import { consoleQuery } from "../base/query.js";
import { sortableTable } from "../base/sortable.js";
import { banner, button, card, copyable, empty, renderReply, row, table } from "../base/widgets.js";

const DAY_S = 86400;
const halfWidth = (text) => text.normalize("NFKC").trim();
const LIFETIME_DAYS = [1, 7, 30, 90, 365];
const WARN_BEFORE_S = 7 * DAY_S;

function accessLabel({ access, user }) {
  const labels = {
    metrics: t("Metrics only"),
    read: t("Read only"),
    manage: t("Read and operate"),
    configure: t("Read, operate and configure"),
    console: t("Another console (equivalent to root)"),
    user: t("All rights of {user}", { user }),
  };
  return labels[access] ?? access;
}

function showSecret({ token, secret }) {
  const text = formatTime(token.expires);
  return [
    banner("warn", t("Copy the token now. The console stores only its hash, and cannot show it again.")),
    copyable(secret),
    h("p.muted", t("Send it in the header 'Authorization: Bearer TOKEN'. It expires on {text}.", { text })),
  ];
}

function create(offered) {
  const accesses = offered.access.map((access) => [access, accessLabel({ access })]);
  const lifetimes = LIFETIME_DAYS.filter((n) => n * DAY_S <= offered.longest_s)
    .map((n) => [String(n), n === 1 ? t("1 day") : t("{n} days", { n })]);
  openDialog(null, {
    title: t("Create a token"),
    text: t("A program with this token acts as you. It never has more rights than you have at that moment."),
    confirm: t("Create"),
    once: true,
    fields: [
      { name: "name", label: t("Name"), required: true, placeholder: "prometheus", clean: halfWidth },
      { name: "access", label: t("Access"), value: "read", options: accesses },
      { name: "days", label: t("Valid for"), value: "30", options: lifetimes },
    ],
    run: ({ name, access, days }) => call("POST", "tokens", { name, access, lifetime_s: days * DAY_S }),
    result: showSecret,
  });
}

function revoke(tokens) {
  const names = tokens.map((token) => token.name).join(", ");
  const remaining = [...tokens];
  openDialog(null, {
    title: `${t("Revoke")}: ${names}`,
    text: t("Programs that use these tokens lose their access at once. This cannot be undone."),
    confirm: t("Revoke"),
    danger: true,
    async run() {
      while (remaining.length) {
        const answer = await call("DELETE", `tokens/${remaining[0].id}`);
        if (!answer.ok) return answer;
        remaining.shift();
      }
      return { ok: true, text: t("Revoked: {names}", { names }) };
    },
  });
}

/** `now` is the console's time, because the browser's clock may be wrong. */
function expiry({ expires, expired }, now) {
  const text = formatTime(expires);
  if (expired) return h("span.state.bad", t("Expired on {text}", { text }));
  return h("span.state", { class: expires - now < WARN_BEFORE_S ? "warn" : "good" }, h("time", text));
}

function tokenTable({ tokens, now }) {
  const lastUse = ({ used }) => used ? h("time", formatTime(used)) : t("Never");
  return sortableTable({
    id: "tokens",
    label: t("Tokens"),
    items: tokens,
    keyOf: (token) => token.id,
    nameOf: (token) => token.name,
    actions: (chosen) => button(t("Revoke these"), () => revoke(chosen)),
    columns: [
      { name: "name", label: t("Name"), cell: (token) => token.name, sort: (token) => token.name },
      { name: "access", label: t("Access"), cell: accessLabel, sort: accessLabel },
      { name: "owner", label: t("Created by"), cell: (token) => token.owner, sort: (token) => token.owner },
      { name: "expires", label: t("Expires"), cell: (token) => expiry(token, now), sort: (token) => token.expires },
      { name: "used", label: t("Last used"), cell: lastUse, sort: (token) => token.used ?? 0 },
      { name: "actions", label: t("Actions"), cell: (token) => button(t("Revoke"), () => revoke([token])) },
    ],
  });
}

function configuredCard(tokens) {
  const title = t("Tokens in console.yaml");
  return card(title, null,
    h("p.muted", t("They do not expire. Only root can change them, in that file.")),
    table(title, [t("Name"), t("Access")], tokens.map((token) => row(token.name, token.name, accessLabel(token)))));
}

export function tokens() {
  return renderReply(consoleQuery("tokens"), (answer) => [
    card(t("Tokens"),
      answer.access.length > 0 && button(t("Create a token"), () => create(answer), { class: "primary" }),
      h("p.muted", t("Scripts, Prometheus and other consoles use a token in place of a password.")),
      answer.tokens.length ? tokenTable(answer) : empty(t("There are no tokens yet."))),
    answer.configured.length > 0 && configuredCard(answer.configured),
  ]);
}
