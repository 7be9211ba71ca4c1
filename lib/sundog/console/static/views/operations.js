// Cluster-wide tasks, alert channels, remote cluster events, and the commands for the actions of this window.
import { allow, balance, preflight, rehearse, sendEvent, start, stop, testAlert } from "../actions/cluster.js";
import { openDialog, history } from "../actions/dialog.js";
import { stretch, suspend } from "../actions/maintenance.js";
import { checkHost, collect } from "../actions/support.js";
import { hasRight } from "../base/api.js";
import { h } from "../base/dom.js";
import { formatTime, translate, t } from "../base/language.js";
import { query } from "../base/query.js";
import { renderReply, button, card, commandLine, empty, row, state, table } from "../base/widgets.js";
import { maintenanceBanners } from "./overview.js";

function tasks(cluster) {
  const line = (title, text, open) => h("li", h("span", text), button(title, open));
  const task = (title, text, action) => line(title, text, () => openDialog(cluster, { title, text, confirm: title, ...action(cluster) }));
  return h("div.pair",
    card(t("Maintenance"), null, h("ul.tasks",
      line(t("Suspend"), t("Running groups keep running. Nothing is moved, restarted or started."), () => suspend(cluster)),
      line(t("Extend timeouts"), t("Multiplies the timeouts for a limited time. Slow nodes are tolerated, but failures are detected later."), () => stretch(cluster)),
      task(t("Stop the cluster"), t("Stops all groups. They stay offline across reboots."), stop),
      task(t("Start the cluster"), t("Starts the groups of a stopped cluster."), start),
      hasRight(cluster, "configure") && task(t("Create a support bundle"), t("Saves a node's logs and configuration for support, without passwords and keys."), collect))),
    card(t("Readiness"), null, h("ul.tasks",
      task(t("Preflight"), t("Checks that every standby could start its groups."), preflight),
      hasRight(cluster, "configure") && task(t("Check a node"), t("Lists a node's missing prerequisites. Nothing is changed."), checkHost),
      task(t("Rehearse"), t("Simulates faults to estimate each group's downtime."), rehearse),
      task(t("Balance"), t("Switches groups over one at a time until the load is balanced."), balance),
      hasRight(cluster, "configure") && task(t("Grant rights"), t("Grants or revokes a user's rights on all nodes."), allow))));
}

function alerts(cluster, rows) {
  if (!rows.length) return empty(t("No alerts are configured, so incidents are not reported. Add an alert under Configuration."));
  return table(t("Alerts"), [t("Name"), t("Type"), t("Sent when"), t("Waiting"), t("Message"), t("Actions")], rows.map((item) =>
    row(item.alert, item.alert, item.type,
      item.ping_s ? `ping: ${item.ping_s}s` : [...item.when, ...item.groups].join(", ") || t("Every incident"), item.waiting,
      item.trouble ? state(item.trouble, "bad") : "–", hasRight(cluster, "manage") && button(t("Test"), () => testAlert(cluster, item.alert)))));
}

function linkEvents({ events }) {
  if (!events.length) return empty(t("No events have been exchanged with remote clusters."));
  return table(t("Remote clusters"), [t("Time"), t("Remote cluster"), t("Event"), t("State"), t("Message")], [...events].reverse().map((item) =>
    row(item.id, h("time", formatTime(item.time)), `${item.direction === "to" ? "→" : "←"} ${item.link}`, item.event, state(item.state), translate(item.text))));
}

export function operations(cluster) {
  const done = history.filter((item) => item.name === cluster.name);
  return [
    h("div.stack", maintenanceBanners(cluster)),
    hasRight(cluster, "manage") && tasks(cluster),
    card(t("Alerts"), commandLine("alert", "list"), renderReply(query(cluster, "alerts"), (answer) => alerts(cluster, answer.alerts))),
    card(t("Remote clusters"), [commandLine("event", "list"), hasRight(cluster, "manage") && button(t("Send an event"), () => sendEvent(cluster))],
      renderReply(query(cluster, "events"), linkEvents)),
    done.length > 0 && card(t("Actions in this window"), null, table(t("Actions in this window"), [t("Time"), t("Command"), t("Message")],
      done.map(({ time, command, answer }) => row(time, h("time", formatTime(time)), commandLine(command),
        answer.ok ? translate(answer.text) : state(answer.error, "bad"))))),
  ];
}
