// The questions of the wizard "Add group".
import { h } from "../base/dom.js";
import { t } from "../base/language.js";
import { stateName } from "../base/states.js";
import { banner } from "../base/widgets.js";
import {
  checklistField, columns, findingsOf, flagField, listOf, radioField, selectField, textField,
} from "./fields.js";

const OTHER = "(other)";
const NEW_GROUP = "(new)";
const ICONS = {
  zone: "M12 3 4 7.5v9L12 21l8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9",
  database: "M5 6c0-4 14-4 14 0S5 10 5 6v12c0 4 14 4 14 0V6M5 12c0 4 14 4 14 0",
  files: "M3 6h6l2 2.5h10V19H3zM3 11.5h18",
  script: "M3 5h18v14H3zM7 10l3 2.5L7 15M12.5 15H17",
  service: "M12 3v8M7.5 6.2a8 8 0 1 0 9 0",
};

export const isLinux = (wizard) => wizard.platform === "linux";
const names = (nodes) => ({ nodes: nodes.join(", ") });
const inGroup = (offer) => offer.group && t("In group {group}", offer);

/** `choose` continues to the next step, so that the first question takes one click. */
export function purposeStep(wizard, choose) {
  const serviceTitle = isLinux(wizard) ? t("A systemd service") : t("An SMF service");
  const kinds = [
    ["zone", t("A zone"), t("A zone that moves with its pool and its address")],
    ["database", t("A database"), t("PostgreSQL, MySQL, MariaDB or Oracle")],
    ["files", t("A file server"), t("A directory that is shared by NFS or SMB")],
    ["script", t("A script"), t("Your own commands to start and stop a program")],
    ["service", serviceTitle, t("A service that is installed on the nodes")],
  ];
  const offered = kinds.filter(([kind]) => wizard.plan.choices.kind.includes(kind));
  const tile = ([kind, title, text]) => h("button.purpose",
    { type: "button", "aria-pressed": wizard.value("kind") === kind, onclick: () => choose(kind) },
    h("svg", { viewBox: "0 0 24 24", "aria-hidden": true }, h("path", { d: ICONS[kind] })),
    h("span", h("strong", title), " ", h("small", text)));
  return [h("div.options", offered.map(tile)), findingsOf(wizard, "kind")];
}

function zoneFields(wizard) {
  const describe = (zone) => t("{brand}, {path}; {state} on {node}", { ...zone, state: stateName(zone.state) });
  const zones = wizard.plan.offers.zones.map((zone) => (
    { value: zone.name, text: inGroup(zone) || describe(zone), disabled: Boolean(zone.group) }
  ));
  const other = { value: OTHER, title: t("Another zone"), text: t("Installed on a pool, but configured on no node") };
  const sources = [
    { value: "generated", title: t("Write one for me"), text: t("A shared-IP zone without further resources") },
    { value: "pasted", title: t("Paste an export"), text: t("The output of 'zonecfg -z ZONE export'") },
  ];
  const { zone_more: neighbours = [], zone_group: groups = [] } = wizard.plan.choices;
  const groupOption = (value) => value === NEW_GROUP
    ? { value, title: t("A new group"), text: t("It moves independently of other groups") }
    : { value, text: t("The zones join this group, which keeps running") };
  return [
    radioField(wizard, "zone", t("Zone"), [...zones, other], {
      hint: t("The zone's configuration is exported, and given to every node."),
      resets: ["storage", "pool", "dataset", "address", "network", "name", "nodes", "zone_more", "zone_group"],
    }),
    checklistField(wizard, "zone_more", t("Further zones"), zones.filter(({ value }) => neighbours.includes(value)),
      t("Zones that share a pool move together. The failure of one zone does not move the others.")),
    radioField(wizard, "zone_group", t("Group"), groups.map(groupOption)),
    textField(wizard, "zone_name", t("Zone name"), { placeholder: "web1" }),
    radioField(wizard, "zone_source", t("The zone's configuration"), sources),
    columns(
      textField(wizard, "zone_path", t("Zonepath"), { placeholder: "/shop/web1" }),
      selectField(wizard, "zone_brand", t("Brand"), wizard.plan.choices.zone_brand ?? [])),
    textField(wizard, "zone_config", t("zonecfg subcommands"), { rows: 8 }),
  ];
}

function serviceFields(wizard) {
  const label = (service) => `${service.fmri} (${inGroup(service) || service.nodes.join(", ")})`;
  const options = wizard.plan.offers.services.map((service) => [service.fmri, label(service)]);
  const all = [["", t("Choose a service")], ...options, [OTHER, t("Another service")]];
  if (isLinux(wizard)) {
    return [
      selectField(wizard, "service", t("systemd service"), all),
      textField(wizard, "service_name", t("Unit name"), { placeholder: "nginx.service" }),
    ];
  }
  return [
    selectField(wizard, "service", t("SMF service"), all, t("The list names the nodes that have each service.")),
    textField(wizard, "service_name", t("Full FMRI"), { placeholder: "svc:/network/http:apache24" }),
  ];
}

function applicationFields(wizard) {
  const suggestions = wizard.plan.offers.pools
    .filter((pool) => !pool.group && pool.obstacle !== "root-pool")
    .flatMap((pool) => Object.values(pool.file_systems));
  const engines = [
    { value: "postgresql", title: "PostgreSQL" },
    { value: "mysql", title: "MySQL, MariaDB" },
    { value: "oracle", title: "Oracle" },
  ];
  const protocols = [
    { value: "nfs", title: "NFS" },
    { value: "smb", title: "SMB" },
    { value: "both", title: t("NFS and SMB") },
  ];
  return [
    radioField(wizard, "engine", t("Database server"), engines),
    textField(wizard, "data", t("Data directory"), {
      placeholder: "/shop/db",
      suggestions,
      hint: t("The database must exist already. The server runs as the owner of this directory."),
    }),
    textField(wizard, "home", "ORACLE_HOME", { placeholder: "/u01/app/oracle/product/19c" }),
    columns(textField(wizard, "sid", "ORACLE_SID"), textField(wizard, "listener", t("Listener (optional)"))),
    radioField(wizard, "protocol", t("Protocol"), protocols),
    columns(
      textField(wizard, "path", t("Directory to share"), { placeholder: "/shop/files", suggestions }),
      textField(wizard, "share_name", t("SMB share name"))),
    textField(wizard, "start", t("Start command"), {
      placeholder: "/opt/app/bin/start",
      hint: t("The program must be on every node, or in the group's pool."),
    }),
    flagField(wizard, "background", t("The command is the server itself, and does not return")),
    columns(
      textField(wizard, "stop", t("Stop command (optional)"), { hint: t("Without one, the processes get SIGTERM.") }),
      textField(wizard, "user", t("Run as user (optional)"), { placeholder: "root" })),
  ];
}

function describePool(pool, offers) {
  const obstacles = {
    "in-group": inGroup(pool),
    "root-pool": t("A node boots from it"),
    "local-pools": t("A separate pool on each of {nodes}", names(pool.imported_on)),
    "ambiguous": t("Several pools have this name"),
    "not-working": pool.state,
  };
  if (pool.obstacle) return obstacles[pool.obstacle];
  const blind = offers.reported.pools.filter((node) => !pool.seen_by.includes(node));
  const unknown = offers.nodes.filter((node) => !offers.reported.pools.includes(node));
  return [
    h("span", t("Seen by {nodes}", names(pool.seen_by))),
    blind.length > 0 && h("span.state.warn", t("Not seen by {nodes}", names(blind))),
    unknown.length > 0 && h("span.state.warn", t("Unknown for {nodes}", names(unknown))),
    pool.imported_on.length > 0 && h("span", t("Imported on {nodes}", names(pool.imported_on))),
    pool.is_held_elsewhere && h("span.state.warn", t("Not exported by another host")),
    pool.state !== "ONLINE" && h("span.state.warn", pool.state),
  ];
}

function storageFields(wizard) {
  const { offers } = wizard.plan;
  const storages = [
    { value: "pool", title: t("A pool on shared disks"), text: t("It moves with the group") },
    { value: "replica", title: t("A replicated dataset"), text: t("It is copied to each standby's own pool") },
    { value: "none", title: t("No storage"), text: t("No data moves with the group") },
  ];
  const pools = offers.pools.map((pool) => (
    { value: pool.name, text: describePool(pool, offers), disabled: Boolean(pool.obstacle) }
  ));
  if (offers.reported.pools.length < offers.nodes.length) {
    pools.push({ value: OTHER, title: t("Another pool"), text: t("On a node that has not listed its pools") });
  }
  const isNoneFree = pools.every((pool) => pool.disabled);
  return [
    radioField(wizard, "storage", t("Storage"), storages, { resets: ["nodes"] }) ?? findingsOf(wizard, "storage"),
    radioField(wizard, "pool", t("Pool"), pools, {
      hint: isNoneFree && t("The nodes see no free pool. Create one with 'zpool create', and then look again."),
      resets: ["nodes"],
    }),
    textField(wizard, "pool_name", t("Pool name"), { placeholder: "shop" }),
    textField(wizard, "dataset", t("Dataset"), {
      placeholder: "tank/shop",
      suggestions: offers.pools.flatMap((pool) => Object.keys(pool.file_systems)).filter((name) => name.includes("/")),
      hint: t("Each node needs a pool of that name, and exactly one node has the dataset."),
    }),
  ];
}

export function serviceStep(wizard) {
  return [zoneFields(wizard), serviceFields(wizard), applicationFields(wizard), storageFields(wizard)];
}

export function networkStep(wizard) {
  const { offers, values } = wizard.plan;
  if (wizard.has("own_address")) {
    const address = values.own_address;
    const own = t("The zone has its own address, {address}, which moves with it.", { address });
    return banner("good", address ? own : t("The zone sets its own address."));
  }
  const describe = (network) => [
    h("span", [network.name, ...network.interfaces].filter(Boolean).join(", ")),
    h("span", t("On {nodes}", names(Object.keys(network.addresses)))),
    !network.name && h("span", t("Will be added to the configuration")),
  ];
  const networks = offers.networks.map((network) => ({ value: network.network, text: describe(network) }));
  const none = { value: "none", title: t("No floating address"), text: t("Clients connect in another way") };
  // The network follows the address that is typed.
  if (wizard.isSettled && wizard.answers.network && wizard.answers.network !== values.network) {
    wizard.set({ network: undefined });
  }
  const hint = wizard.has("network")
    ? t("An unused address. It follows the group from node to node.")
    : t("With its prefix length, as in 10.0.0.100/24. Leave it empty if the group needs none.");
  return [
    radioField(wizard, "network", t("Network of the clients"), [...networks, none], { resets: ["address"] }),
    textField(wizard, "address", t("Floating IP address"), { hint }),
    textField(wizard, "clients", t("Clients that may read and write"), {
      hint: t("Networks, addresses or host names, separated by commas. Enter all to admit every client."),
    }),
  ];
}

export function checkStep(wizard) {
  const builtIn = {
    zone: t("The zone and its SMF services are running"),
    database: t("The server answers a local request"),
    files: t("The directory is shared, and the server is running"),
    script: t("The program's processes are running"),
    service: t("The service is online"),
  };
  const checks = [
    { value: "built-in", title: t("Built-in check only"), text: builtIn[wizard.value("kind")] },
    { value: "share", title: t("Ask the file server"), text: t("It answers at the clients' address") },
    { value: "probe", title: t("Run a command"), text: t("Exit status 0 means healthy") },
    { value: "tcp", title: t("Connect to a port"), text: t("The port accepts a TCP connection") },
    { value: "http", title: t("Fetch a web page"), text: t("The page has a status below 400") },
    { value: "sql", title: t("Log in and query"), text: t("A login at the clients' address can read a row") },
  ];
  return [
    radioField(wizard, "check", t("Health check"), checks),
    textField(wizard, "port", t("TCP port"), { inputmode: "numeric", placeholder: "80" }),
    textField(wizard, "url", "URL"),
    textField(wizard, "probe", t("Probe command"), {
      placeholder: "/opt/app/bin/status",
      hint: t("It must test only its own node, because it also runs on the standbys."),
    }),
    columns(
      textField(wizard, "sql_user", t("Database user")),
      textField(wizard, "sql_database", t("Database name (optional)")),
      textField(wizard, "sql_service", t("Service name at the listener"))),
    textField(wizard, "sql_password_file", t("Password file"), {
      hint: t("'sundog secret set NAME' stores a password as /etc/sundog/NAME on every node."),
    }),
  ];
}

export function placementStep(wizard) {
  const { offers } = wizard.plan;
  const chosen = listOf(wizard.value("nodes"));
  const role = (index) => index ? t("Standby {n}", { n: index }) : t("Preferred node");
  const nodes = offers.nodes.map((node) => (
    { value: node, text: chosen.includes(node) ? role(chosen.indexOf(node)) : t("Not used") }
  ));
  const groups = offers.groups.map((group) => ({ value: group }));
  const order = t("The order in which you check them is the order of preference.");
  return [
    textField(wizard, "name", t("Group name")),
    checklistField(wizard, "nodes", t("Nodes that may run the group"), nodes, order),
    wizard.has("after") && h("details", { created: (details) => { details.open = Boolean(wizard.value("after")); } },
      h("summary", t("Dependencies on other groups")),
      checklistField(wizard, "after", t("Start only after these groups"), groups)),
  ];
}
