// Offers a fence device for each node that is a virtual machine and has none in the draft.
import { h } from "../base/dom.js";
import { t } from "../base/language.js";
import { button, card } from "../base/widgets.js";
import { reveal } from "./form.js";

function offer(draft, node, { hypervisor, fence_offers: devices }) {
  const add = (device) => {
    // A dead hypervisor cannot confirm anything, so an operator must be able to.
    draft.edit(["fence", node], { value: [device, { type: "manual" }] });
    reveal(draft, ["fence", node, 0]);
  };
  return h("div.card-head", { key: node },
    h("span", h("strong", node), " ", h("span.tag", hypervisor)),
    h("div.tools", devices.map((device) =>
      button(t("Add a {name} device for {node}", { node, name: device.type }), () => add(device)))));
}

export function fenceOffers(cluster, draft) {
  const { nodes, fence, unfenced_vms: policy } = draft.report.values ?? {};
  const unfenced = Object.entries(cluster.status.virtual_machines ?? {})
    .filter(([node]) => nodes?.[node] && !fence?.[node]);
  if (!unfenced.length || ["wait", "accept"].includes(policy)) return null;
  return card(t("Virtual machines without a fence device"),
    h("a", { href: "manual/virtual-machines.html", target: "sundog-manual" }, t("Run on virtual machines")),
    h("p.muted", t("Without fencing, a pause can corrupt a shared pool.")),
    unfenced.map(([node, machine]) => offer(draft, node, machine)));
}
