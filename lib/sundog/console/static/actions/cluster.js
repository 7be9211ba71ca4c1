// What can be done to a whole cluster.
import { ask } from "../base/api.js";
import { h } from "../base/dom.js";
import { moveTable } from "../base/forecast.js";
import { hostOf } from "../base/health.js";
import { duration, said, t } from "../base/language.js";
import { answered, banner, row, state, table } from "../base/widgets.js";
import { act, flagField } from "./dialog.js";
import { anywayField, comesAbout, progress } from "./groups.js";
import { typedName } from "./hosts.js";

const allGroups = (now) => progress(now, Object.keys(now.status.groups));

export function writeNote(cluster) {
  act(cluster, {
    title: t("Write a note"), confirm: t("Write a note"), fields: [{ name: "text", label: t("Text"), required: true }],
    command: ({ text }) => ["log", "--say", text || "TEXT"], run: ({ text }) => ask(cluster.name, "note", { text }),
  });
}

export const start = (cluster) => ({
  command: () => ["cluster", "start"], run: () => ask(cluster.name, "request", { request: "start-cluster", group: "" }), follow: allGroups,
});

export const stop = (cluster) => ({
  ...typedName(cluster.name, anywayField()),
  preview: (_, { status }) => banner("warn",
    t("These stop: {names}", { names: Object.keys(status.groups).filter((name) => hostOf(status.groups[name])).join(", ") || "–" })),
  command: ({ anyway }) => ["cluster", "stop", "--yes", anyway && "--force"],
  run: ({ anyway }) => ask(cluster.name, "request", { request: anyway ? "stop-cluster-anyway" : "stop-cluster", group: "" }),
  follow: allGroups,
});

/** The moves that were shown are made, one after the other, until one fails. */
export function balance({ name }) {
  let plan;
  ask(name, "balance").then((answer) => { plan = answer; });
  return {
    preview: () => answered(plan, ({ balance: { moves } }) => moves.length
      ? [moveTable(moves), h("p.note", t("Keep this page open: it asks for one step after the other."))] : banner("good", t("The load is even."))),
    ready: () => Boolean(plan?.balance?.moves.length),
    command: () => ["balance", "--yes"],
    async run() {
      for (const move of plan.balance.moves) {
        const answer = await ask(name, "request", { request: "move", group: move.group, node: move.to });
        if (!answer.ok) return answer;
        if (!await comesAbout(name, [move.group, ...move.with], (one) => one.state === "online" && one.owner === move.to)) {
          return { ok: false, error: t("{group} did not arrive on {to}.", move), remedy: `sundog explain ${move.group}` };
        }
      }
      return { ok: true };
    },
    follow: (now) => progress(now, plan.balance.moves.map((move) => move.group)),
  };
}

export const preflight = (cluster) => ({
  command: () => ["preflight"], run: () => ask(cluster.name, "preflight"),
  result: (answer) => table(t("Preflight"), [t("Group"), t("Host"), t("State"), t("Reason")],
    [...answer.preflight].sort((a, b) => b.problems.length - a.problems.length).map((one) =>
      row(`${one.group} ${one.node}`, one.group, one.node, state(one.state), one.problems.map((text) => h("p", said(text)))))),
});

export const rehearse = (cluster) => ({
  fields: [{ name: "faults", label: t("Number of faults"), type: "number", min: 1, value: "200", required: true }],
  command: ({ faults }) => ["rehearse", "--faults", faults], run: ({ faults }) => ask(cluster.name, "rehearse", { faults: Number(faults) }),
  result: ({ rehearsal }) => [
    rehearsal.two_owners.map((one) => banner("bad", `${t("Two owners at once")}: ${said(one.fault)} (${one.groups.join(", ")})`)),
    rehearsal.untried > 0 && h("p.note", t("{n} single faults were not tried.", { n: rehearsal.untried })),
    rehearsal.single_points.map((one) => banner("warn", `${t("Single point of failure")}: ${said(one.fault)} (${one.groups.join(", ")})`)),
    table(t("Time away"), [t("Group"), t("Expected time away"), t("Worst time away"), t("Cause")], rehearsal.groups.map((one) =>
      row(one.group, one.group, [duration(one.expected_s), !one.measured && h("p.muted", t("Not measured yet"))],
        duration(one.worst_s), said(one.worst_fault))))],
});

export function allow(cluster) {
  // A right stands as its option, which no group's name can look like.
  const rights = [["--read", t("See everything")], ["--manage", t("Operate all groups")], ["--configure", t("Configure, which amounts to root")]];
  const groups = Object.keys(cluster.status.groups).map((group) => [group, t("Operate group {group}", { group })]);
  const held = (now) => [...rights, ...groups].filter(([what]) => what.startsWith("--") ? now[what.slice(2)] : now.groups.includes(what))
    .map(([, label]) => label).join("; ") || "–";
  return {
    fields: [{ name: "user", label: t("User"), required: true, clean: (text) => text.trim() },
      { name: "what", label: t("Right"), value: "--read", options: [...rights, ...groups, ["", t("Only show the rights")]] },
      flagField("remove", t("Take this right away"))],
    command: ({ user, what, remove }) => ["allow", user || "USER", what, what && remove && "--remove"],
    run: ({ user, what, remove }) => ask(cluster.name, "allow",
      { user, remove, ...what.startsWith("--") ? { rights: [what.slice(2)] } : { groups: what ? [what] : [] } }),
    result: (answer) => Object.entries(answer.hosts).map(([host, one]) =>
      banner(one.error ? "bad" : "good", `${host}: ${said(one.error) || t("Rights now: {text}", { text: held(one.rights) })}`)),
  };
}

export function sendEvent(cluster) {
  const field = (name, label) => ({ name, label, required: true, clean: (text) => text.trim() });
  act(cluster, {
    title: t("Send an event"), confirm: t("Send an event"), fields: [field("link", t("Linked cluster")), field("event", t("Event"))],
    command: ({ link, event }) => ["event", "send", link || "CLUSTER", event || "EVENT", "--no-wait"],
    run: (words) => ask(cluster.name, "event-send", words), follow: () => h("p", t("The event is queued.")),
  });
}

export function testAlert(cluster, alert) {
  act(cluster, {
    title: `${t("Test")}: ${alert}`, confirm: t("Test"), text: t("A test message is sent to the real recipients."),
    command: () => ["alert", "test", alert], run: () => ask(cluster.name, "alert-test", { alert }),
    result: (answer) => [
      ...answer.alerts.map((one) => banner(one.ok ? "good" : "bad", one.ok ? t("Sent.") : said(one.error))),
      ...(answer.warnings ?? []).map((warning) => banner("warn", said(warning)))],
  });
}
