// "What if I pull this plug": pick hosts, links or disks, and see where everything would go. Nothing is changed.
import { h } from "../base/dom.js";
import { outcome } from "../base/forecast.js";
import { t } from "../base/language.js";
import { query } from "../base/query.js";
import { filter, setFilter } from "../base/route.js";
import { answered, card, checkbox, commandLine, empty, select } from "../base/widgets.js";
import { linkNames, linkStates } from "./picture.js";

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
