"""Converts heartbeat resources into links. A heartbeat names a device by its id, and each server defines that
device.
"""

from sundog.clusterpro.importer.draft import Draft, display_name
from sundog.clusterpro.importer.elements import Element, KeyPath
from sundog.clusterpro.importer.names import Namespace
from sundog.clusterpro.importer.sections.devices import convert_device
from sundog.clusterpro.importer.sections.networks import IpAddress, NetworkPlan, parse_address
from sundog.config.fields import quoted
from sundog.messages import msg

MAX_HEARTBEATS = 64
_UNSUPPORTED = {
    "bmchb": (
        msg("Sundog has no heartbeats through the BMC"),
        msg("use the BMC as a fence device: docs/reference/fencing.md"),
    ),
    "witnesshb": (
        msg("Sundog cannot use NEC's witness server"),
        msg("run Sundog's witness there: docs/reference/witness.md"),
    ),
}


def convert_heartbeats(draft: Draft, servers: dict[str, Element], plan: NetworkPlan) -> None:
    heartbeats = draft.index_by_name(draft.list_typed("heartbeat"), "heartbeat", MAX_HEARTBEATS)
    for heartbeat in sorted(heartbeats.values(), key=lambda element: draft.read_number(element.child("priority"), 0)):
        devices = find_devices(draft, servers, heartbeat)
        link = ""
        if heartbeat.tag not in ("lanhb", "lankhb", "diskhb", "comhb"):
            reason = _UNSUPPORTED.get(
                heartbeat.tag, (msg("Sundog has no such heartbeat"), msg("add a LAN or disk link instead"))
            )
            for element in (heartbeat, *devices.values()):
                element.mark_unsupported(*reason)
        elif len(devices) < 2:
            for element in (heartbeat, *devices.values()):
                element.mark_unsupported(msg("fewer than two servers have its device"))
        elif heartbeat.tag == "diskhb":
            link = _convert_disk(draft, heartbeat, devices, plan.names)
        elif heartbeat.tag == "comhb":
            link = _convert_serial(draft, heartbeat, devices, plan.names)
        else:
            link = _convert_lan(draft, heartbeat, devices, plan)
        if link:
            path = ("links", link)
            draft.record_name(heartbeat, path, "heartbeats", type=heartbeat.tag, link=link)
            heartbeat.child("device").mark_carried(path)
            heartbeat.child("priority").mark_changed(path, msg("Sundog sends on all links at once"))
            for device in devices.values():
                device.child("type").mark_carried(path)
    if not draft.get(("links",)):
        draft.set(("links",), {})
        text = msg("clp.conf has no heartbeat that Sundog can use")
        draft.add_todo("no-heartbeat", draft.root.child("heartbeat"), ("links",), text, msg("add a link of type lan"))


def find_devices(draft: Draft, servers: dict[str, Element], user: Element) -> dict[str, Element]:
    """Return the device that a heartbeat or a tie-breaker uses, for each node that has it."""
    wanted = str(draft.read_number(user.child("device"), -1))
    return {
        draft.nodes[name]: device
        for name, server in servers.items()
        for device in reversed(server.all("device"))
        if device.key == wanted
    }


def _convert_lan(draft: Draft, heartbeat: Element, devices: dict[str, Element], plan: NetworkPlan) -> str:
    addresses: dict[str, IpAddress] = {}
    for node, device in devices.items():
        info = device.child("info")
        address = parse_address(info.text)
        if address is None or any(other.version != address.version for other in addresses.values()):
            if address:
                text = msg("{value} is not an IP address of the same version", value=quoted(info.text))
            else:
                text = msg("{value} is not an IP address", value=quoted(info.text))
            draft.add_fault("not-an-address", info, text, msg("write the server's address for this heartbeat"))
            return ""
        addresses[node] = address
    network = plan.find_network(list(addresses.values()))
    is_new = network not in plan.declared
    if is_new:
        path = plan.declared[network] = ("links", plan.names.allocate(heartbeat.key, "link"))
        draft.set(path, {"type": "lan", "network": str(network)})
        plan.note_if_assumed(network, heartbeat, (*path, "network"))
    for node, address in addresses.items():
        target = ("nodes", node, "addresses")
        if is_new:
            draft.get(target).append(str(address))
        if str(address) in draft.get(target):
            devices[node].child("info").mark_carried(target)
        else:
            devices[node].child("info").mark_unsupported(
                msg("a node has only one address in a network, and {network} is already a link", network=network),
                msg("if these are two networks, import with --network for each"),
            )
    return plan.declared[network][1]


def _convert_disk(draft: Draft, heartbeat: Element, devices: dict[str, Element], names: Namespace) -> str:
    if len(devices) < len(draft.nodes):
        for element in (heartbeat, *devices.values()):
            element.mark_unsupported(
                msg("a disk link must reach every node"), msg("connect the disk to all nodes, and add it")
            )
        return ""
    path = ("links", names.allocate(heartbeat.key, "link"))
    disks = {}
    for node, device in devices.items():
        info = device.child("info", "disk/info")
        disks[node] = convert_device(draft, info, path, is_raw=True)
        for copy in device.all("disk/info"):
            if copy.text == info.text:
                copy.outcome = info.outcome
        for raw in (*device.all("extend"), *device.all("disk/extend")):
            raw.mark_changed(path, msg("Sundog needs no separate raw device"))
    draft.set(path, {"type": "disk"})
    _set_devices(draft, path, disks)
    return path[1]


def _convert_serial(draft: Draft, heartbeat: Element, devices: dict[str, Element], names: Namespace) -> str:
    if len(devices) != 2:
        heartbeat.mark_unsupported(msg("a serial link joins exactly two nodes"), msg("add one link for each cable"))
        return ""
    path = ("links", names.allocate(heartbeat.key, "link"))
    draft.set(path, {"type": "serial", "nodes": list(devices)})
    _set_devices(draft, path, {node: device.child("info").text for node, device in devices.items()})
    for device in devices.values():
        info = device.child("info")
        if info.text.startswith("/dev/ttyS"):
            text = msg("{device} is a serial port of Linux", device=display_name(info.text))
            draft.add_todo("foreign-device", info, path, text, msg("write the port of the new hosts, like /dev/cua/a"))
        else:
            info.mark_carried(path)
    return path[1]


def _set_devices(draft: Draft, path: KeyPath, by_node: dict[str, str]) -> None:
    if len(set(by_node.values())) == 1:
        draft.set((*path, "device"), next(iter(by_node.values())))
    else:
        draft.set((*path, "devices"), by_node)
