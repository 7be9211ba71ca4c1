// The questions of the wizard "New cluster".
import { h } from "../base/dom.js";
import { t } from "../base/language.js";
import { button } from "../base/widgets.js";
import { columns, findingsOf, listOf, radioField, textField } from "./fields.js";
import { unfencedGuestsField } from "./risk-fields.js";

const MAX_ROWS = 32;

const keep = () => ({ value: "keep", title: t("As imported"), text: t("Keep what was converted from clp.conf") });

/** Draws the rows of a table. Those of an import are fixed, because other sections of the file name them. */
function rows(wizard, table, { prefix, addLabel, removeLabel, draw }) {
  const ids = listOf(wizard.value(table));
  const remove = (id) => wizard.set({ [table]: ids.filter((other) => other !== id).join(",") });
  const add = () => {
    const isUsed = (id) => ids.includes(id) || Object.keys(wizard.answers).some((field) => field.includes(`.${id}.`));
    let number = 1;
    while (isUsed(`${prefix}${number}`)) number++;
    wizard.set({ [table]: [...ids, `${prefix}${number}`].join(",") });
  };
  const row = (id, index) => h("div.wizard-row", { key: id },
    draw(id, index + 1),
    !wizard.imported && button("×", () => remove(id), { class: "drop", "aria-label": removeLabel(id, index + 1) }));
  return [
    ids.map(row),
    findingsOf(wizard, table),
    !wizard.imported && h("div", button(addLabel, add, { disabled: ids.length >= MAX_ROWS })),
  ];
}

export function nodesStep(wizard) {
  const draw = (id, n) => columns(
    textField(wizard, `node.${id}.name`, t("Host name of node {n}", { n }), { readonly: wizard.imported ? "" : null }),
    textField(wizard, `node.${id}.addresses`, t("Addresses of node {n}", { n }), {
      placeholder: `10.0.0.${n}, 192.168.7.${n}`,
    }));
  return [
    textField(wizard, "cluster", t("Cluster name"), { placeholder: "shop" }),
    wizard.has("nodes") && rows(wizard, "nodes", {
      prefix: "",
      addLabel: t("Add a node"),
      removeLabel: (_, n) => t("Remove node {n}", { n }),
      draw,
    }),
  ];
}

export function linksStep(wizard) {
  const others = Object.keys(wizard.plan.values).filter((field) => field.startsWith("network."));
  const other = (field) => (
    textField(wizard, field, t("Network {name}, without heartbeats", { name: field.split(".")[1] }))
  );
  const disks = Object.keys(wizard.plan.values).filter((field) => /^link\..*\.device$/.test(field));
  const disk = (field) => textField(wizard, field, t("Device of disk link {name}", { name: field.split(".")[1] }), {
    placeholder: "/dev/rdsk/c0t5d0s6",
    hint: t("A small blank slice that every node reaches, on a disk that no pool uses as a whole."),
  });
  return [
    rows(wizard, "links", {
      prefix: "lan",
      addLabel: t("Add a link"),
      removeLabel: (name) => t("Remove link {name}", { name }),
      draw: (name) => textField(wizard, `link.${name}.network`, t("Network of link {name}", { name })),
    }),
    disks.map(disk),
    others.map(other),
    textField(wizard, "timeout", t("Heartbeat timeout"), {
      hint: t("A failover waits this long. A pause of the network that lasts as long can reset a host."),
    }),
  ];
}

export function tieBreakerStep(wizard) {
  const options = [
    keep(),
    { value: "disk", title: t("Quorum disk"), text: t("For nodes that share storage") },
    { value: "witness", title: t("Witness server"), text: t("A small daemon on a third host") },
    { value: "ping", title: t("Ping targets"), text: t("A last resort: it cannot rule out split brain") },
    { value: "none", title: t("No tie-breaker"), text: t("Right for three, five or seven nodes") },
  ];
  return [
    radioField(wizard, "tie_breaker", t("Tie-breaker"), options),
    radioField(wizard, "no_tie_breaker", t("If either node fails, every group stops"), [
      { value: "accept", title: t("Accept that"), text: t("Otherwise the cluster is degraded") },
    ]),
    textField(wizard, "quorum_device", t("Raw partition"), {
      placeholder: "/dev/rdsk/c0t5d0s6",
      hint: t("A small blank slice that every node reaches, on a disk that no pool uses as a whole."),
    }),
    textField(wizard, "witness_address", t("Address of the witness"), { placeholder: "10.0.0.9" }),
    textField(wizard, "ping_targets", t("Addresses to ping"), { placeholder: "10.0.0.254, 10.0.0.253" }),
  ];
}

function hypervisorFields(wizard) {
  const field = (key, label, props) => textField(wizard, `fence_${wizard.value("fence")}_${key}`, label, props);
  return [
    field("hosts", t("Hypervisors or vCenter"), { hint: t("All that may run a node, separated by commas.") }),
    columns(
      field("user", t("User")),
      field("token", t("Name of the API token")),
      field("key_file", t("File with the private SSH key")),
      field("known_hosts", t("File with the host keys")),
      field("password_file", t("Password file")),
      field("certificate", t("Certificate"))),
  ];
}

export function fencingStep(wizard) {
  const options = [
    keep(),
    { value: "ipmi", title: "IPMI", text: t("The node's controller switches the power off") },
    { value: "redfish", title: "Redfish", text: t("The same, over HTTPS") },
    { value: "libvirt", title: "libvirt", text: t("The hypervisor stops the virtual machine") },
    { value: "proxmox", title: "Proxmox VE", text: t("The hypervisor stops the virtual machine") },
    { value: "vsphere", title: "vSphere", text: t("The hypervisor stops the virtual machine") },
    { value: "scsi", title: t("SCSI reservations"), text: t("The shared disks refuse the node's writes") },
    { value: "none", title: t("Self-fencing only"), text: t("A node that loses its lease resets itself") },
  ];
  const controller = (id) => {
    const node = wizard.value(`node.${id}.name`);
    return columns(
      textField(wizard, `fence.${id}.uuid`, t("UUID of {node}", { node }), {
        hint: t("'smbios -t 1' prints it on that node."),
      }),
      textField(wizard, `fence.${id}.vmid`, t("VM ID of {node}", { node })),
      textField(wizard, `fence.${id}.address`, t("Controller address of {node}", { node })),
      textField(wizard, `fence.${id}.certificate`, t("Controller certificate of {node}", { node })));
  };
  return [
    radioField(wizard, "fence", t("Fence device"), options),
    unfencedGuestsField(wizard),
    listOf(wizard.value("nodes")).map(controller),
    hypervisorFields(wizard),
    columns(
      textField(wizard, "fence_user", t("User on the controllers")),
      textField(wizard, "fence_password_file", t("Password file"), {
        hint: t("'sundog secret set NAME' stores a password as /etc/sundog/NAME on every node."),
      })),
    textField(wizard, "fence_disks", t("Shared disks"), {
      placeholder: "/dev/rdsk/c0t1d0s2, /dev/rdsk/c0t2d0s2",
      hint: t("The raw devices of all pools, with the same paths on every node."),
    }),
  ];
}

export function alertsStep(wizard) {
  const names = wizard.plan.values.imported_alerts;
  return [
    names && h("p", t("The imported alerts are kept: {names}", { names })),
    columns(
      textField(wizard, "mail_to", t("Mail recipients"), { placeholder: "ops@example.com" }),
      textField(wizard, "mail_server", t("Mail server"), { placeholder: "localhost" })),
    textField(wizard, "webhook_url", t("Webhook URL"), { placeholder: "https://chat.example.com/hooks/T0/x9" }),
    textField(wizard, "snmp_server", t("SNMP manager"), { placeholder: "10.0.0.20" }),
    findingsOf(wizard, "alerts"),
  ];
}
