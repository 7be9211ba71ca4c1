// Adding and removing hosts and vote holders: an edit of the configuration in force, reviewed as any apply is.
import { ask, call } from "../base/api.js";
import { MAIN } from "../base/draft.js";
import { t } from "../base/language.js";
import { change } from "./configuration.js";
import { act } from "./dialog.js";

const field = (name, label, placeholder) =>
  ({ name, label, placeholder, required: true, clean: (text) => text.normalize("NFKC").trim() });
const items = (text) => text.split(/[\s,、]+/).filter(Boolean);

/** `entry` makes the name and its value in cluster.yaml of the fields; without a value the name is removed. */
function member(cluster, kind, { title, text, fields, words, entry }) {
  act(cluster, {
    title, text, fields, confirm: t("Review and apply"), command: (values) => [kind, words(values)],
    async run(values) {
      const now = await ask(cluster.name, "export");
      if (!now.ok) return now;
      return { ...now, ...await call("POST", "builder/member", { draft: { ...now.files, [MAIN]: now.source }, kind, ...entry(values) }) };
    },
    next: ({ source, files, version, warnings }, values) => change(cluster, "apply", { source, files }, version,
      { title, text, warnings, confirm: t("Apply"), command: () => [kind, words(values)] }),
  });
}

export const addHost = (cluster) => member(cluster, "node", {
  title: t("Add a host"), text: t("Afterwards copy /etc/sundog and the cluster's key to it, and run 'svcadm enable -r sundog' there."),
  fields: [field("name", t("Name")), field("addresses", t("Addresses, one for each network"), "192.0.2.4, 198.51.100.4")],
  words: ({ name, addresses }) => ["add", name || "NAME", items(addresses || "ADDRESS").map((one) => ["--address", one])],
  entry: ({ name, addresses }) => ({ name, value: { addresses: items(addresses) } }),
});

export const addDisk = (cluster) => member(cluster, "quorum", {
  title: t("Add a vote disk"), text: t("A blank raw partition that all hosts share. One that holds anything else gets no vote."),
  fields: [field("name", t("Name")), field("device", t("Device"), "/dev/rdsk/c0t5d0s6")],
  words: ({ name, device }) => ["add", name || "NAME", "--disk", device || "DEVICE"],
  entry: ({ name, device }) => ({ name, value: { type: "disk", device } }),
});

export const addWitness = (cluster) => member(cluster, "quorum", {
  title: t("Add a witness"), text: t("The witness must run already, with its key from 'sundog key witness'."),
  fields: [field("name", t("Name")), field("address", t("Address"), "192.0.2.9")],
  words: ({ name, address }) => ["add", name || "NAME", "--witness", address || "ADDRESS"],
  entry({ name, address: typed }) {
    const [, address = typed, port] = /^\[(.+)\](?::(\d+))?$/.exec(typed) ?? /^([^:]+):(\d+)$/.exec(typed) ?? [];
    return { name, value: { type: "witness", address, port } };
  },
});

export const removeMember = (cluster, kind, name) => member(cluster, kind, {
  title: `${t("Remove")}: ${name}`,
  text: kind === "node" && t("Its groups move away first. Afterwards run there: {text}",
    { text: "svcadm disable sundog sundog/monitor sundog/coordinator sundog/failfast" }),
  words: () => ["remove", name], entry: () => ({ name }),
});
