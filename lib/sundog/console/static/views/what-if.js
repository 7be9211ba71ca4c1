// "What if I pull this plug": pick hosts, links or disks, and see where everything would go. Nothing is changed.
import { h } from "../base/dom.js";
import { said, t } from "../base/language.js";
import { query } from "../base/query.js";
import { filter, setFilter } from "../base/route.js";
import { answered, banner, card, checkbox, commandLine, empty, paged, row, select, state, table } from "../base/widgets.js";
import { linkNames, linkStates } from "./picture.js";

export function moveTable(moves) {
  return table(t("Moves"), [t("Group"), t("From"), t("To"), t("Reason")],
    moves.map((one) => row(one.group, one.group, one.from ?? "–", one.to ?? state("nowhere"), said(one.why))));
}

export function outcome({ simulate: { quorum, nodes, groups, homeless, notes } }) {
  const changed = Object.entries(groups).map(([group, one]) => ({ group, ...one }))
    .filter((one) => !["stays", "offline"].includes(one.outcome)).sort((a, b) => Boolean(a.to) - Boolean(b.to));
  const chip = (name) => {
    const tone = groups[name].outcome === "stays" ? "good" : "busy";
    return h("span.chip", { class: tone }, h("strong.state", { class: tone }, name), tone === "busy" && `← ${groups[name].from ?? "–"}`);
  };
  const host = ([name, node]) => {
    const tone = node.state === "up" ? "good" : "bad";
    return h("div.slot", h("div.host", { class: tone, "data-host": name },
      h("div.host-head", h("h3", name), state(node.state, tone)), h("div.chips", node.groups.map(chip))));
  };
  return [
    banner(homeless.length || !quorum.holds ? "bad" : "good", h("div",
      h("strong", homeless.length ? t("Groups without a host: {n}", { n: homeless.length }) : t("Every group would have a host.")),
      h("p", t("{n} of {all} votes would be left, {needed} needed.", { n: quorum.votes, all: quorum.of, needed: quorum.needed })),
      notes.map((text) => h("p", said(text))))),
    h("div.picture.dense", h("div.hosts", Object.entries(nodes).map(host))),
    changed.length > 0 && paged(changed, 50, moveTable),
  ];
}

export function whatIf(cluster) {
  const failed = filter("fail").split(",").filter(Boolean);
  const set = (name, on) => setFilter("fail", [...failed.filter((one) => one !== name), ...on ? [name] : []].join(","));
  const plugs = (label, names, more) => (names.length > 0 || more) && h("fieldset.plugs", h("legend", label),
    names.map((name) => checkbox(name, failed.includes(name), (on) => set(name, on))), more);
  const holders = Object.entries(query(cluster, "quorum")?.quorum?.holders ?? {}).filter(([, one]) => one.kind !== "node");
  const hosts = Object.keys(cluster.status.nodes);
  // A disk's pulse is listed as a link with a prefix; the disk itself is among the vote holders.
  const links = linkNames(linkStates(cluster)).filter((name) => !name.includes(":"));
  const cables = hosts.flatMap((host) => links.map((name) => `${host}:${name}`)).filter((name) => !failed.includes(name));
  return [
    card(t("Pull a plug"), h("span.muted", t("This is a forecast. Nothing is changed.")),
      h("div.plug-board", plugs(t("Hosts"), hosts), plugs(t("Links"), links), plugs(t("Disks and witnesses"), holders.map(([name]) => name)),
        plugs(t("Single cables"), failed.filter((name) => name.includes(":")), cables.length > 0 && select(
          { key: "cable", "aria-label": t("Single cables"), onchange: (event) => set(event.target.value, true) }, [["", t("Choose…")], ...cables])))),
    card(t("What would happen"), failed.length > 0 && commandLine("simulate", failed.map((name) => ["--fail", name])),
      failed.length ? answered(query(cluster, "simulate", { fail: failed.join(",") }), outcome) : empty(t("Pick what fails."))),
  ];
}
