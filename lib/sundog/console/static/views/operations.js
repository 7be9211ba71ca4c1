// Cluster-wide tasks, alert channels, remote cluster events, and the commands for the actions of this window.
import { allow, balance, preflight, rehearse, sendEvent, start, stop, testAlert } from "../actions/cluster.js";
import { openDialog, history } from "../actions/dialog.js";
import { describeSuspension, stretch, suspend } from "../actions/maintenance.js";
import { forceQuorumButton, switchoverButton, takeoverButton } from "../actions/sites.js";
import { checkHost, collect } from "../actions/support.js";
import { actionButton } from "../actions/unsupported.js";
import { hasRight } from "../base/api.js";
import { isSupported, whyUnsupported } from "../base/capabilities.js";
import { h } from "../base/dom.js";
import { formatTime, translate, t } from "../base/language.js";
import { query } from "../base/query.js";
import { hasSites, nodesBySite } from "../base/sites.js";
import { renderReply, card, commandLine, empty, marked, risky, row, state, table } from "../base/widgets.js";
import { maintenanceBanners } from "./overview.js";
import { tasksCard } from "./tasks.js";

function tasks(cluster) {
  const canConfigure = hasRight(cluster, "configure");
  const line = (key, title, text, open, mark = (control) => control) => {
    const reason = whyUnsupported(cluster, key);
    return h("li", reason ? h("span.muted", reason) : h("span", text), mark(actionButton(cluster, key, title, open)));
  };
  const task = (key, title, text, action, mark) =>
    line(key, title, text, () => openDialog(cluster, { title, text, confirm: title, ...action(cluster) }), mark);
  const { status } = cluster;
  const sites = hasSites(status) ? [...nodesBySite(status).keys()] : [];
  const choice = (text, buttons) => buttons.some(Boolean) && h("li", h("span", text), h("div.tools", buttons));
  const maintenance = [
    line("maintain:suspend", t("Suspend"), describeSuspension(cluster), () => suspend(cluster)),
    line("stretch", t("Extend timeouts"),
      t("Multiplies the timeouts for a limited time. Slow nodes are tolerated, but failures are detected later."),
      () => stretch(cluster)),
    task("balance", t("Balance"), t("Switches groups over one at a time until the load is balanced."), balance),
    choice(t("Moves all groups to one site, without any loss of data."),
      sites.map((site) => switchoverButton(cluster, { site }))),
    task("request:start-cluster", t("Start the cluster"), t("Starts the groups of a stopped cluster."), start),
  ];
  const { manager, node } = status;
  const allowText = manager
    ? t("Grants or revokes a user's rights on {node}, where the agent runs.", { node })
    : t("Grants or revokes a user's rights on all nodes.");
  const tests = [
    task("preflight", t("Preflight"), t("Checks that every standby could start its groups."), preflight),
    canConfigure && task("check-host", t("Check a node"),
      t("Lists a node's missing prerequisites. Nothing is changed."), checkHost),
    task("rehearse", t("Rehearse"), t("Simulates faults to estimate each group's downtime."), rehearse),
    canConfigure && task("collect", t("Create a support bundle"),
      t("Saves a node's logs and configuration for support, without passwords and keys."), collect),
  ];
  const undo = status.problems?.map((problem) => problem.next_step).find((step) => step?.action === "site-abandon");
  const dangerous = [
    task("request:stop-cluster", t("Stop the cluster"), t("Stops all groups. They stay offline across reboots."),
      stop, risky),
    choice(t("Starts the groups of a lost site at the surviving one. The last writes may be lost."),
      sites.map((site) => takeoverButton(cluster, { site }))),
    choice(t("Gives up a takeover if the other site still runs. Run it in a shell, before the sites reconnect."),
      [undo && commandLine("site", "abandon", undo.site)]),
    choice(t("Continues with the surviving nodes after most votes are lost."),
      [status.mode !== "single" && forceQuorumButton(cluster)]),
  ];
  const section = (title, lines) => card(title, null, h("ul.tasks", lines));
  return [
    h("div.pair", section(t("Maintenance"), maintenance), h("div.stack", section(t("Tests and support"), tests),
      canConfigure && section(t("Access"), task("allow", t("Grant rights"), allowText, allow)))),
    section(t("Dangerous operations"), dangerous),
  ];
}

function describeHold({ awaits }) {
  return awaits ? t("a recovery is held until {groups} is confirmed to serve", { groups: awaits.join(", ") }) : "–";
}

function alerts(cluster, rows) {
  if (!rows.length) {
    if (!isSupported(cluster, "apply")) return empty(t("No alerts are configured, so problems are not reported."));
    return empty(t("No alerts are configured, so incidents are not reported. Add an alert under Configuration."));
  }
  const heads = [t("Name"), t("Type"), t("Sent when"), t("Waiting"), t("Message"), t("Actions")];
  const line = (item) => row(item.alert, item.alert, item.type,
    item.ping_s ? `ping: ${item.ping_s}s` : [...item.when, ...item.groups].join(", ") || t("Every incident"),
    item.waiting,
    item.trouble ? marked(translate(item.trouble), "bad") : describeHold(item),
    hasRight(cluster, "manage")
      && actionButton(cluster, "alert-test", t("Test"), () => testAlert(cluster, item.alert)));
  return table(t("Alerts"), heads, rows.map(line));
}

function linkEvents({ events }) {
  if (!events.length) return empty(t("No events have been exchanged with remote clusters."));
  const heads = [t("Time"), t("Remote cluster"), t("Event"), t("State"), t("Message")];
  const line = (item) => row(item.id, h("time", formatTime(item.time)),
    `${item.direction === "to" ? "→" : "←"} ${item.link}`, item.event, state(item.state), translate(item.text));
  return table(t("Remote clusters"), heads, [...events].reverse().map(line));
}

function historyCard(done) {
  const title = t("Actions in this window");
  const line = ({ time, command, answer }) => row(time, h("time", formatTime(time)), commandLine(command),
    answer.ok ? translate(answer.text) : marked(translate(answer.error), "bad"));
  return card(title, null, table(title, [t("Time"), t("Command"), t("Message")], done.map(line)));
}

export function operations(cluster) {
  const done = history.filter((item) => item.name === cluster.name);
  const canManage = hasRight(cluster, "manage");
  const send = canManage && actionButton(cluster, "event-send", t("Send an event"), () => sendEvent(cluster));
  return [
    h("div.stack", maintenanceBanners(cluster)),
    canManage && tasks(cluster),
    tasksCard(cluster),
    card(t("Alerts"), commandLine("alert", "list"),
      renderReply(query(cluster, "alerts"), (answer) => alerts(cluster, answer.alerts))),
    card(t("Remote clusters"),
      [isSupported(cluster, "events") && commandLine("event", "list"), send],
      renderReply(query(cluster, "events"), linkEvents)),
    done.length > 0 && historyCard(done),
  ];
}
