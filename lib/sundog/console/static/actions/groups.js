// What can be done to groups.
import { ask, live, may } from "../base/api.js";
import { h } from "../base/dom.js";
import { groupState, hostOf, maintenanceOf } from "../base/health.js";
import { duration, said, t } from "../base/language.js";
import { query } from "../base/query.js";
import { answered, banner, button, state } from "../base/widgets.js";
import { act, flagField } from "./dialog.js";
import { suspend } from "./maintenance.js";

const MOST_SHOWN = 5;
const STEP_WITHIN_MS = 300000;

export const anywayField = () => flagField("anyway", t("Stop it even if it is in use. If that fails, its host may be reset."));
export const experience = (seconds) => seconds == null ? t("Not measured yet") : t("about {age}", { age: duration(seconds) });

function forecast({ preview }) {
  if (preview.refusal) return banner("warn", said(preview.refusal));
  if (preview.request === "move" && preview.from && preview.from === preview.to) return h("p", t("Nothing stops."));
  const fact = (label, value) => h("div", h("dt", label), h("dd", value));
  const obstacles = [preview, ...preview.others].flatMap((one) => one.obstacles);
  return h("dl.facts.forecast",
    preview.stops.length > 0 && fact(t("Stops on {node}", { node: preview.from }), preview.stops.join(" → ")),
    preview.starts.length > 0 && fact(t("Starts on {node}", { node: preview.to }), preview.starts.join(" → ")),
    preview.request === "move" ? fact(t("Time away"), experience(preview.away_s))
      : fact(t("Duration"), experience(preview.request === "online" ? preview.start_s : preview.stop_s)),
    preview.others.length > 0 && fact(t("Also affected"), preview.others.map((one) => one.group).join(", ")),
    fact(t("Could hold it up"), obstacles.length
      ? obstacles.map((text) => h("p", state(text, "warn"))) : t("Nothing is known.")));
}

const theRest = (names) => names.length > MOST_SHOWN && h("p.muted", t("and {n} more", { n: names.length - MOST_SHOWN }));

export function forecasts(cluster, names, verb, node = "") {
  return [names.slice(0, MOST_SHOWN).map((group) =>
    [h("h3", group), answered(query(cluster, "preview", { group, request: verb, node }), forecast)]), theRest(names)];
}

/** The present state of these groups. */
export function progress({ status }, names) {
  return [names.filter((name) => status.groups[name]).slice(0, MOST_SHOWN).map((name) => {
    const group = status.groups[name];
    return h("p", h("strong", name), " ", state(groupState(status, name)), " ", hostOf(group), h("br"),
      h("span.muted", said(String(group.waits_for ?? "") || group.why)));
  }), theRest(names)];
}

async function askEach(cluster, names, words) {
  for (const [done, group] of names.entries()) {
    const answer = await ask(cluster.name, "request", { ...words, group });
    if (!answer.ok) return done ? { ...answer, remedy: t("Accepted before this: {names}", { names: names.slice(0, done).join(", ") }) } : answer;
  }
  return { ok: true };
}

function request(cluster, verb, names, target = "") {
  const label = { move: t("Move"), online: t("Bring online"), offline: t("Take offline") }[verb];
  const hosts = Object.keys(cluster.status.nodes).filter((host) => names.some((name) => hostOf(cluster.status.groups[name]) !== host));
  act(cluster, {
    title: `${label}: ${names.length > MOST_SHOWN ? t("{n} groups", { n: names.length }) : names.join(", ")}`,
    confirm: label, danger: verb === "offline",
    fields: [
      verb !== "offline" && { name: "node", label: t("To host"), value: target, options: [["", t("The best one")], ...hosts] },
      verb !== "online" && may(cluster, "manage") && anywayField(),
    ].filter(Boolean),
    preview: ({ node }, now) => forecasts(now, names, verb, node),
    command: ({ node, anyway }) => ["group", verb, names, node && ["--node", node], anyway && "--force"],
    run: ({ node, anyway }) => askEach(cluster, names, { request: anyway ? `${verb}-anyway` : verb, node }),
    follow: (now) => progress(now, names),
  });
}

export const moveGroup = (cluster, name, host) => request(cluster, "move", [name], host);

/** Waits until `holds` of each of the groups; false if that takes too long. */
export async function comesAbout(clusterName, names, holds) {
  for (const until = Date.now() + STEP_WITHIN_MS; Date.now() < until;) {
    const groups = live.clusters.get(clusterName).status?.groups ?? {};
    if (names.every((name) => groups[name] && holds(groups[name]))) return true;
    await new Promise((resume) => setTimeout(resume, 200));
  }
  return false;
}

function restart(cluster, group) {
  const now = () => live.clusters.get(cluster.name).status.groups[group];
  act(cluster, {
    title: `${t("Restart")}: ${group}`, confirm: t("Restart"), danger: true,
    preview: (_, present) => forecasts(present, [group], "offline"),
    command: () => ["group", "restart", group],
    async run() {
      const before = now();
      const answer = await ask(cluster.name, "request", { request: "restart", group });
      if (!answer.ok) return answer;
      await comesAbout(cluster.name, [group], (one) => one.epoch > before.epoch || one.state === "stop-failed"
        || (one.cause.code === "stop-aborted" && (one.why !== before.why || one.since !== before.since)));
      return now().epoch > before.epoch ? answer : { ok: false, error: now().why, remedy: `sundog explain ${group}` };
    },
    follow: (present) => progress(present, [group]),
  });
}

function plainButton(cluster, group, verb, label, text) {
  return button(label, () => act(cluster, { title: `${label}: ${group}`, text, confirm: label,
    command: () => ["group", verb, group], run: () => ask(cluster.name, "request", { request: verb, group }) }));
}

/** The two that are used most come first. */
export function groupButtons(cluster, name) {
  if (!may(cluster, "manage", name)) return [];
  const { status } = cluster;
  const group = status.groups[name];
  return [
    hostOf(group) ? status.mode !== "single" && button(t("Move"), () => moveGroup(cluster, name))
      : button(t("Bring online"), () => request(cluster, "online", [name])),
    (hostOf(group) || group.wanted === "online") && button(t("Take offline"), () => request(cluster, "offline", [name])),
    group.state === "online" && button(t("Restart"), () => restart(cluster, name)),
    may(cluster, "manage") && !maintenanceOf(status, { group: name }) && button(t("Suspend"), () => suspend(cluster, name)),
    plainButton(cluster, name, "clear", t("Clear failures"), t("The group may run again on the hosts where it failed.")),
    may(cluster, "manage") && plainButton(cluster, name, "accept", t("Accept new pools"),
      t("At its next start the group takes the pools with its pools' names, even if they were replaced.")),
  ];
}

export function manyGroupButtons(cluster, names) {
  return names.every((name) => may(cluster, "manage", name)) && [
    button(t("Move these"), () => request(cluster, "move", names)),
    button(t("Bring these online"), () => request(cluster, "online", names)),
    button(t("Take these offline"), () => request(cluster, "offline", names)),
  ];
}
