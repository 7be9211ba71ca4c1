// Adds and removes nodes and quorum devices. Each is an edit of the active configuration, reviewed like any other.
import { callOperation, call } from "../base/api.js";
import { MAIN } from "../base/draft.js";
import { t } from "../base/language.js";
import { hasSites } from "../base/sites.js";
import { change } from "./configuration.js";
import { openDialog } from "./dialog.js";

const field = (name, label, placeholder) =>
  ({ name, label, placeholder, required: true, clean: (text) => text.normalize("NFKC").trim() });
const items = (text) => text.split(/[\s,、]+/).filter(Boolean);

/** `entry` builds the name and its value in cluster.yaml from the fields. A name without a value is removed. */
function member(cluster, kind, { title, text, fields, args, entry }) {
  openDialog(cluster, {
    title, text, fields, confirm: t("Review and apply"), command: (values) => [kind, args(values)],
    async run(values) {
      const now = await callOperation(cluster.name, "export");
      if (!now.ok) return now;
      const draft = { ...now.files, [MAIN]: now.source };
      return { ...now, ...await call("POST", "builder/member", { draft, kind, ...entry(values) }) };
    },
    next: ({ source, files, version, warnings }, values) => change(cluster, "apply", { source, files }, version,
      { title, text, warnings, confirm: t("Apply"), command: () => [kind, args(values)] }),
  });
}

export const addNode = (cluster) => member(cluster, "node", {
  title: t("Add a node"),
  text: t("Afterwards, copy /etc/sundog and the cluster key to the new node, and run 'svcadm enable -r sundog' there."),
  fields: [field("name", t("Name")),
    field("addresses", t("Addresses, one for each network"), "192.0.2.4, 198.51.100.4"),
    ...hasSites(cluster.status) ? [field("site", t("Site"))] : []],
  args: ({ name, addresses, site }) =>
    ["add", name || "NAME", site && ["--site", site], items(addresses || "ADDRESS").map((item) => ["--address", item])],
  entry: ({ name, addresses, site }) => ({ name, value: { addresses: items(addresses), site } }),
});

export const addDisk = (cluster) => member(cluster, "quorum", {
  title: t("Add a quorum disk"),
  text: t("Use an empty raw partition that all nodes share. A partition with other data gets no vote."),
  fields: [field("name", t("Name")), field("device", t("Device"), "/dev/rdsk/c0t5d0s6")],
  args: ({ name, device }) => ["add", name || "NAME", "--disk", device || "DEVICE"],
  entry: ({ name, device }) => ({ name, value: { type: "disk", device } }),
});

export const addWitness = (cluster) => member(cluster, "quorum", {
  title: t("Add a witness"), text: t("The witness must already be running, with its key from 'sundog key witness'."),
  fields: [field("name", t("Name")), field("address", t("Address"), "192.0.2.9")],
  args: ({ name, address }) => ["add", name || "NAME", "--witness", address || "ADDRESS"],
  entry({ name, address: typed }) {
    const [, address = typed, port] = /^\[(.+)\](?::(\d+))?$/.exec(typed) ?? /^([^:]+):(\d+)$/.exec(typed) ?? [];
    return { name, value: { type: "witness", address, port } };
  },
});

export const removeMember = (cluster, kind, name) => member(cluster, kind, {
  title: `${t("Remove")}: ${name}`,
  text: kind === "node" && t("The node's groups are switched over first. Afterwards, run on that node: {text}",
    { text: "svcadm disable sundog sundog/monitor sundog/coordinator sundog/failfast" }),
  args: () => ["remove", name], entry: () => ({ name }),
});
