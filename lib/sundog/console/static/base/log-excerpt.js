// The last lines of a failed resource's log, for the group's page, an incident and a failed change.
import { h } from "./dom.js";
import { t, translate } from "./language.js";

function logTitle(log) {
  if (log.method === "start") return t("{resource} failed to start on {node}", log);
  if (log.method === "stop") return t("{resource} failed to stop on {node}", log);
  if (log.method === "output") return t("last output of {resource} on {node}", log);
  return t("{resource} ended unexpectedly on {node}", log);
}

export function logExcerpt(log) {
  const line = (text) => h("span", { class: /^sundog: /.test(text) ? "muted" : "" }, text, "\n");
  return h("div.method-log", { key: `${log.node} ${log.file} ${log.method}` },
    h("div.card-head", h("h3.state.bad", logTitle(log)), h("span.muted", { lang: "en" }, log.logged)),
    h("pre", { lang: "en" }, log.lines.map(line), h("span.muted", translate(log.result))),
    h("p.muted", t("Complete log on {node}:", log), " ", h("code", log.file)));
}
