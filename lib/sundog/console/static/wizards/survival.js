// Shows which failures a planned cluster survives.
import { h } from "../base/dom.js";
import { t, translate } from "../base/language.js";

const TONES = { "survives": "good", "stops": "bad", "waits": "warn", "depends": "warn", "data-at-risk": "bad" };

function failureLine({ failure, outcome }) {
  const failures = {
    "one-node": t("One node crashes"),
    "node-power": t("One node loses all power, and so does its controller"),
    "two-nodes": t("Two nodes fail at once"),
    "one-link": t("One heartbeat link fails"),
    "tie-breaker": t("The tie-breaker fails"),
    "split": t("The nodes reach the ping targets, but not each other"),
    "paused-node": t("A node is paused with its clock, as a virtual machine can be, and resumes"),
  };
  const outcomes = {
    "survives": t("Survives"),
    "stops": t("Groups stop"),
    "waits": t("Failover waits for an operator"),
    "depends": t("Survives if the fence device has its own power"),
    "data-at-risk": t("Shared data is at risk"),
  };
  return h("li", { key: failure },
    h("span", failures[failure]),
    h("span.state", { class: TONES[outcome] }, outcomes[outcome]));
}

export function survivalTable(survival) {
  return h("section",
    h("h3", t("Failures that this cluster survives")),
    h("p.muted", t("Votes: {votes}. Needed for quorum: {majority}.", survival)),
    h("ul.survival", survival.failures.map(failureLine)),
    h("details",
      h("summary", t("Details and assumptions")),
      h("ul.report-notes", survival.report.map((line) => h("li", translate(line))))));
}
