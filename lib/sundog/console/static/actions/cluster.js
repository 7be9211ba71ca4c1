// Actions on a whole cluster.
import { callOperation } from "../base/api.js";
import { h } from "../base/dom.js";
import { moveTable } from "../base/forecast.js";
import { ownerOf } from "../base/health.js";
import { formatExactDuration, translate, t } from "../base/language.js";
import { renderReply, banner, row, state, table } from "../base/widgets.js";
import { consentOf, openDialog, flagField } from "./dialog.js";
import { forceField, waitForGroups, progress } from "./groups.js";
import { confirmByName } from "./hosts.js";

const allGroups = (now) => progress(now, Object.keys(now.status.groups));

export function writeNote(cluster) {
  openDialog(cluster, {
    title: t("Write a note"), confirm: t("Write a note"), fields: [{ name: "text", label: t("Text"), required: true }],
    command: ({ text }) => ["log", "--say", text || "TEXT"],
    run: ({ text }) => callOperation(cluster.name, "note", { text }),
  });
}

export const start = (cluster) => ({
  command: () => ["cluster", "start"],
  run: () => callOperation(cluster.name, "request", { request: "start-cluster", group: "" }),
  follow: allGroups,
});

export const stop = (cluster) => ({
  ...confirmByName(cluster.name, forceField()),
  preview: (_, { status }) => banner("warn",
    t("Groups that will stop: {names}",
      { names: Object.keys(status.groups).filter((name) => ownerOf(status.groups[name])).join(", ") || "–" })),
  command: ({ anyway }) => ["cluster", "stop", "--yes", anyway && "--force"],
  run: ({ anyway }) =>
    callOperation(cluster.name, "request", { request: anyway ? "stop-cluster-anyway" : "stop-cluster", group: "" }),
  follow: allGroups,
});

/**
 * Performs the proposed switchovers one at a time, and stops at the first that fails.
 * The plan has no move with a known outage. If one is refused for a newer finding, a consent covers only that move.
 */
export function balance({ name }) {
  let plan;
  let done = 0;
  callOperation(name, "balance").then((answer) => { plan = answer; });
  return {
    preview: () => renderReply(plan, ({ balance: { moves } }) => moves.length
      ? [moveTable(moves), h("p.note", t("Keep this page open: it requests the switchovers one at a time."))]
      : banner("good", t("The load is balanced."))),
    ready: () => Boolean(plan?.balance?.moves.length),
    foresees: () => "",
    command(values) {
      const move = values.accept_outage && plan.balance.moves[done];
      return move ? ["group", "move", move.group, "--node", move.to] : ["balance", "--yes"];
    },
    async run(values) {
      for (const [index, move] of plan.balance.moves.slice(done).entries()) {
        const request = { request: "move", group: move.group, node: move.to, ...index === 0 && consentOf(values) };
        const answer = await callOperation(name, "request", request);
        if (!answer.ok) return answer;
        const hasArrived = (item) => item.state === "online" && item.owner === move.to;
        if (!await waitForGroups(name, [move.group, ...move.with], hasArrived)) {
          const error = t("{group} did not come online on {to}.", move);
          return { ok: false, error, remedy: `sundog explain ${move.group}` };
        }
        done++;
      }
      return { ok: true };
    },
    follow: (now) => progress(now, plan.balance.moves.map((move) => move.group)),
  };
}

export const preflight = (cluster) => ({
  command: () => ["preflight"], run: () => callOperation(cluster.name, "preflight"),
  result: (answer) => table(t("Preflight"), [t("Group"), t("Node"), t("State"), t("Reason")],
    [...answer.preflight].sort((a, b) => b.problems.length - a.problems.length).map((item) =>
      row(`${item.group} ${item.node}`, item.group, item.node, state(item.state),
        item.problems.map((text) => h("p", translate(text)))))),
});

export const rehearse = (cluster) => ({
  fields: [{ name: "faults", label: t("Number of faults"), type: "number", min: 1, value: "200", required: true }],
  command: ({ faults }) => ["rehearse", "--faults", faults],
  run: ({ faults }) => callOperation(cluster.name, "rehearse", { faults: Number(faults) }),
  result: ({ rehearsal }) => [
    rehearsal.two_owners.map((item) =>
      banner("bad", `${t("Split brain")}: ${translate(item.fault)} (${item.groups.join(", ")})`)),
    rehearsal.untried > 0 && h("p.note", t("{n} single faults were not simulated.", { n: rehearsal.untried })),
    rehearsal.single_points.map((item) =>
      banner("warn", `${t("Single point of failure")}: ${translate(item.fault)} (${item.groups.join(", ")})`)),
    table(t("Downtime"), [t("Group"), t("Expected downtime"), t("Worst-case downtime"), t("Cause")],
      rehearsal.groups.map((item) => row(item.group, item.group,
        [formatExactDuration(item.expected_s), !item.measured && h("p.muted", t("Not measured yet"))],
        formatExactDuration(item.worst_s), translate(item.worst_fault))))],
});

export function allow(cluster) {
  // A right is identified by its command-line option, which cannot be mistaken for a group name.
  const rights = [["--read", t("View everything")], ["--manage", t("Manage all groups")],
    ["--configure", t("Change the configuration (equivalent to root)")]];
  const groups = Object.keys(cluster.status.groups).map((group) => [group, t("Manage group {group}", { group })]);
  const held = (now) => [...rights, ...groups]
    .filter(([what]) => what.startsWith("--") ? now[what.slice(2)] : now.groups.includes(what))
    .map(([, label]) => label).join("; ") || "–";
  return {
    fields: [{ name: "user", label: t("User"), required: true, clean: (text) => text.trim() },
      { name: "what", label: t("Right"), value: "--read",
        options: [...rights, ...groups, ["", t("Only show the rights")]] },
      flagField("remove", t("Revoke this right"))],
    command: ({ user, what, remove }) => ["allow", user || "USER", what, what && remove && "--remove"],
    run: ({ user, what, remove }) => callOperation(cluster.name, "allow",
      { user, remove, ...what.startsWith("--") ? { rights: [what.slice(2)] } : { groups: what ? [what] : [] } }),
    result: (answer) => Object.entries(answer.hosts).map(([host, item]) =>
      banner(item.error ? "bad" : "good",
        `${host}: ${translate(item.error || item.pending || "")
          || t("Current rights: {text}", { text: held(item.rights) })}`)),
  };
}

export function sendEvent(cluster) {
  const field = (name, label) => ({ name, label, required: true, clean: (text) => text.trim() });
  openDialog(cluster, {
    title: t("Send an event"),
    confirm: t("Send an event"),
    fields: [field("link", t("Remote cluster")), field("event", t("Event"))],
    command: ({ link, event }) => ["event", "send", link || "CLUSTER", event || "EVENT", "--no-wait"],
    run: (args) => callOperation(cluster.name, "event-send", args), follow: () => h("p", t("The event is queued.")),
  });
}

export function testAlert(cluster, alert) {
  openDialog(cluster, {
    title: `${t("Test")}: ${alert}`, confirm: t("Test"), text: t("A test message is sent to the real recipients."),
    command: () => ["alert", "test", alert], run: () => callOperation(cluster.name, "alert-test", { alert }),
    result: (answer) => [
      ...answer.alerts.map((item) => banner(item.ok ? "good" : "bad", item.ok ? t("Sent.") : translate(item.error))),
      ...(answer.warnings ?? []).map((warning) => banner("warn", translate(warning)))],
  });
}
