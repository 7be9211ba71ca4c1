"""Converts the forced stop through a BMC into fence devices.

No published source confirms these paths. X 3 and 4 are taken to use `cluster/forcestop` and `server/bmc`, and X 5
`forcestop/bmc/server`.
"""

from sundog.clusterpro.importer.draft import SAFETY, TODO, Draft
from sundog.clusterpro.importer.elements import Element
from sundog.clusterpro.importer.passwords import convert_password
from sundog.messages import msg

_OWN_AGENT = msg("wrap it in a fence agent: docs/reference/fencing.md")


def convert_fencing(draft: Draft, servers: dict[str, Element]) -> None:
    switch = draft.root.child("cluster/forcestop/use")
    kind = draft.root.child("forcestop/type")
    is_used = draft.read_switch(switch, False) or kind.text == "bmc"
    newer = {element.key: element for element in draft.root.all("forcestop/bmc/server")}
    for name, server in servers.items():
        bmc = newer.get(name) or server.child("bmc")
        if is_used and bmc.exists and not draft.is_single:
            _convert_bmc(draft, bmc, draft.nodes[name])
        else:
            bmc.mark_unsupported(msg("the forced stop does not use this BMC"), msg("consider it as a fence device"))
    if draft.get(("fence",)):
        for element in (switch, kind):
            element.mark_carried(("fence",))
        _convert_policy(draft)
    elif is_used or kind.text not in ("", "none"):
        text = msg("the forced stop uses no BMC that clp.conf describes, so no node is powered off before a failover")
        draft.add_todo(
            "forced-stop",
            kind if kind.exists else switch,
            (),
            text,
            msg("add fence devices: docs/reference/fencing.md"),
        )
    else:
        for element in (switch, kind):
            element.mark_carried(text=msg("there is no forced stop"))
    for element in (*draft.root.all("forcestop/custom"), *draft.root.all("cluster/scriptforcestop")):
        element.mark_unsupported(msg("Sundog cannot tell from a forced stop script that the power is off"), _OWN_AGENT)
    if not draft.get(("fence",)) and not draft.is_single:
        text = msg(
            "there is no fence device, so shared storage waits for an operator if its host is a virtual machine, or "
            "runs Solaris with UFS"
        )
        draft.add_note(SAFETY, "no-fencing", draft.root, (), text, msg("add fence devices: docs/reference/fencing.md"))


def require_fencing_for_ping_targets(draft: Draft) -> None:
    """Make a failover of shared storage wait for proof. Call this after the resources have been converted."""
    groups = draft.get(("groups",), {}).values()
    types = {keys.get("type") for group in groups for keys in group.get("resources", {}).values()}
    if draft.get(("quorum", "arbiter")) != "ping" or types.isdisjoint(("zpool", "filesystem")):
        return
    path = ("recovery", "fencing")
    if draft.get(path) == "tried":
        draft.set(path, "required")
        draft.notes[:] = [note for note in draft.notes if note.code != "fencing-tried"]
        text = msg("with ping targets, a group fails over only if the forced stop succeeds")
        draft.add_note(SAFETY, "ping-fencing", draft.root, path, text, msg("or import with '--vote-disk DEVICE'"))
    unfenced = [node for node in draft.nodes.values() if not draft.get(("fence", node))]
    for node in unfenced:
        draft.add_item(("fence", node), "manual", {"type": "manual"})
    if unfenced:
        text = msg(
            "ping targets cannot tell a failure from a split, so a failover waits for 'sundog fence confirm NODE'"
        )
        action = msg("to fail over unattended, add fence devices, or import with '--vote-disk DEVICE'")
        draft.add_note(SAFETY, "ping-fencing", draft.root, ("fence",), text, action)


def _convert_bmc(draft: Draft, bmc: Element, node: str) -> None:
    path = ("fence", node, "bmc")
    draft.add_item(path[:2], path[2], {"type": "ipmi"})
    draft.copy_required(bmc.child("parameters/ip", "ip"), (*path, "address"), msg("the address of the BMC"))
    draft.copy_required(bmc.child("parameters/user", "user"), (*path, "user"), msg("the user of the BMC"))
    password = bmc.child("parameters/password", "password")
    convert_password(draft, password, (*path, "password_file"), f"bmc-{node}", is_encrypted=True)
    draft.origins[path] = bmc


def _convert_policy(draft: Draft) -> None:
    action = draft.root.child("forcestop/bmc/parameters/action", "cluster/forcestop/action")
    if action.text.lower() == "poweroff":
        for levels in draft.get(("fence",)).values():
            levels["bmc"]["after"] = "stay-off"
        action.mark_carried(("fence",))
    else:
        action.mark_changed(("fence",), msg("Sundog powers the node off, confirms that, and powers it on again"))
    path = ("recovery", "fencing")
    suppression = draft.root.child("forcestop/bmc/exec/suppression", "cluster/forcestop/suppression")
    is_required = draft.read_switch(suppression, False)
    draft.set(path, "required" if is_required else "tried")
    suppression.mark_carried(path)
    if not is_required:
        text = msg("as under CLUSTERPRO, a group fails over even if the forced stop fails")
        draft.add_note(
            SAFETY, "fencing-tried", suppression, path, text, msg("write 'required' to wait for the power-off")
        )
    for node in draft.nodes.values():
        if node not in draft.get(("fence",)):
            draft.add_note(
                TODO, "forced-stop", action, ("fence",), msg("clp.conf has no BMC for {node}", node=node), msg("add it")
            )
