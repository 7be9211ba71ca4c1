// The dialogs that delegate a zone to a user, and that revoke the delegation.
import { callOperation } from "../base/api.js";
import { t, translate } from "../base/language.js";
import { openDialog } from "./dialog.js";

/** The operation succeeds even if some nodes have failed. */
async function changeRight(cluster, user, zone, remove) {
  const answer = await callOperation(cluster.name, "allow", { user, zones: [zone], remove });
  if (!answer.ok) return answer;
  const errors = Object.entries(answer.hosts).filter(([, { error }]) => error)
    .map(([node, { error }]) => `${node}: ${translate(error)}`);
  if (errors.length) {
    const remedy = t("Repair the cause, and try again. All other nodes have the change.");
    return { ok: false, error: errors.join("\n"), remedy };
  }
  const text = remove ? t("Zone {zone} is no longer delegated to {user}.", { zone, user })
    : t("Zone {zone} is delegated to {user}.", { zone, user });
  return { ok: true, text };
}

/** A bare name would mean the group that has it. */
const zoneArguments = ({ status }, zone) => Object.hasOwn(status.groups, zone) ? ["--zone", zone] : zone;

export function delegate(cluster, { zone, group }) {
  const isAlone = Object.keys(cluster.status.groups[group].zones).length === 1;
  openDialog(cluster, {
    title: `${t("Delegate")}: ${t("zone {name}", { name: zone })}`,
    confirm: t("Delegate"),
    text: [
      isAlone ? t("The user may operate and move group {group}, which has no other zone.", { group })
        : t("The user may stop, start and restart this zone, but not its neighbours."),
      " ",
      t("The account must exist on each node."),
    ],
    fields: [{ name: "user", label: t("User"), required: true, maxlength: 64, clean: (text) => text.trim() }],
    command: ({ user }) => ["allow", user || "USER", zoneArguments(cluster, zone)],
    run: ({ user }) => changeRight(cluster, user, zone, false),
  });
}

export function revoke(cluster, { zone }, user) {
  openDialog(cluster, {
    title: `${t("Revoke")}: ${user}`,
    confirm: t("Revoke"),
    danger: true,
    text: t("{user} loses the right to zone {zone}. If zonecfg has granted it, remove it there too, or it returns.",
      { user, zone }),
    command: () => ["allow", user, zoneArguments(cluster, zone), "--remove"],
    run: () => changeRight(cluster, user, zone, true),
  });
}
