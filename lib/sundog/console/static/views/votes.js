// The votes in the cluster diagram: each voter at its site, and whether they make a quorum.
import { hasRight } from "../base/api.js";
import { h } from "../base/dom.js";
import { isSilent, nodeState } from "../base/health.js";
import { t } from "../base/language.js";
import { query } from "../base/query.js";
import { siteOf } from "../base/sites.js";
import { stateName } from "../base/states.js";
import { marked, state } from "../base/widgets.js";

const MAX_DRAWN = 7;

/** Returns {name, kind, site, answers, label, tone} for each voter. A dead node has the same label as elsewhere. */
export function votersOf(cluster, quorum) {
  const { status } = cluster;
  return Object.entries(quorum.holders).map(([name, { kind, site, answers, state: label }]) => {
    const voter = { name, kind, site: site || siteOf(status, name), answers: false, label, tone: "bad" };
    if (answers && !isSilent(cluster, name)) return { ...voter, answers, tone: "good" };
    if (status.nodes[name] && nodeState(status, name) === "down") return { ...voter, label: "down" };
    if (isSilent(cluster, name)) return { ...voter, label: "silent" };
    // A quorum device that answers a node without a leader may give its vote to another node.
    const isUnknown = quorum.leader === null && !["node", "ping"].includes(kind)
      && !status.missing_votes?.includes(name);
    if (isUnknown) return { ...voter, tone: "idle" };
    return kind !== "node" && label === "silent" ? { ...voter, label: "down" } : voter;
  });
}

/** Returns {voters}, or nothing if the cluster has no votes or this user may not see them. */
export function queryVotes(cluster) {
  const quorum = cluster.status.mode !== "single" && hasRight(cluster, "read") && query(cluster, "quorum")?.quorum;
  if (!quorum) return null;
  const isShown = ({ votes, set_aside: isSetAside }) => votes !== false || isSetAside;
  const voters = votersOf(cluster, quorum).filter(({ name }) => isShown(quorum.holders[name]));
  return { voters };
}

export function voterList(voters) {
  const drawn = voters.length > MAX_DRAWN ? voters.filter(({ kind, answers }) => kind !== "node" || !answers) : voters;
  const vote = ({ name, kind, label, tone }) => h("span.vote", { key: name },
    h("strong", name), kind !== "node" && h("span.muted", stateName(kind)), state(label, tone));
  return h("div.votes",
    h("span.muted", voters.length ? t("Votes: {n}", { n: voters.length }) : t("No votes")), drawn.map(vote));
}

export function voteTally(status, { voters }) {
  const answering = voters.filter(({ answers }) => answers).length;
  const { present, total, needed } = status.votes;
  const counts = { n: present, all: total, needed: needed ?? "–" };
  const toneWithQuorum = answering < voters.length ? "warn" : "good";
  const tone = present >= needed ? toneWithQuorum : "bad";
  return h("p.tally", marked(t("{n} of {all} votes present, {needed} needed for quorum", counts), tone));
}
