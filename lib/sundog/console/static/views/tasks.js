// The tasks that this console runs or has run for a cluster, whichever page began them.
import { isAwaited, showTask, taskTitle, tasksPath } from "../actions/task.js";
import { h } from "../base/dom.js";
import { formatTime, t } from "../base/language.js";
import { consoleQuery } from "../base/query.js";
import { acting, banner, button, card, row, state, table } from "../base/widgets.js";

const TONES = { running: "busy", done: "good", failed: "bad" };

const listTasks = (cluster) => consoleQuery(tasksPath(cluster))?.tasks ?? [];
const taskState = (task) => state(task.state, TONES[task.state]);
const stepsButton = (cluster, task) => button(t("Show steps"), () => showTask(cluster, task));

export function taskBanners(cluster) {
  return listTasks(cluster).filter((task) => task.state === "running" || isAwaited(task)).map((task) =>
    banner(TONES[task.state],
      h("div", h("strong", taskTitle(task)), " · ", task.user, " · ", taskState(task)),
      acting(taskTitle(task), stepsButton(cluster, task))));
}

export function tasksCard(cluster) {
  const rows = listTasks(cluster).map((task) => row(task.id,
    taskTitle(task), h("time", formatTime(task.started)), task.user, taskState(task), stepsButton(cluster, task)));
  const heads = [t("Task"), t("Time"), t("User"), t("State"), t("Actions")];
  return rows.length > 0 && card(t("Tasks"), null, table(t("Tasks"), heads, rows));
}
