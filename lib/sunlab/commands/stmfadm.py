"""stmfadm(8): manages logical units, groups, views and target states, with the messages of stmfadm.c of illumos."""

from __future__ import annotations

import sys
import time

from sunlab.storage.comstar import ALL, Comstar, ComstarError, parse_options

TITLES = {"hg": "Host", "tg": "Target"}
HEX = set("0123456789ABCDEF")
MAX_LUNS = 16384
LONG_OPTIONS = {"--host-group": "-h", "--target-group": "-t", "--lun": "-n", "--keep-views": "-k"}
ISCSI_PORT = 3260
#: The kernel waits this long for an initiator to log out (idm_impl.h, IDM_LOGOUT_SECONDS), and stmfadm for the kernel.
LOGOUT_S = 20.0
STATE_CHANGE_S = 9.0


class Invocation:
    """A parsed command line. `kind` is the object in the subcommand's name, such as lu, target, hg or tg."""

    def __init__(self, verb: str, kind: str, given: dict[str, str], operand: str) -> None:
        self.verb = verb
        self.kind = kind
        self.given = given
        self.operand = operand


def print_fields(rows: dict[str, object], width: int = 18) -> None:
    sys.stdout.write("".join(f"    {name:<{width}}: {value}\n" for name, value in rows.items()))


def parse_guid(text: str) -> str:
    if len(text) != 32 or not set(text.upper()) <= HEX:
        raise ComstarError(f"{text}: must be 32 hexadecimal digits long")
    return text.upper()


def parse_device_id(text: str) -> str:
    """Return the name of a target or initiator as COMSTAR spells it. Raise `ComstarError` if it is invalid."""
    prefix = text[:4]
    rest = text[4:]
    if prefix == "iqn." and len(text) <= 223 and all(char.isalnum() or char in "-.:" for char in rest):
        return text.lower()
    if prefix in ("eui.", "wwn.") and len(rest) == 16 and set(rest.upper()) <= HEX:
        return prefix + rest.upper()
    raise ComstarError(f"{text}: unrecognized device id")


def select_names(names: list[str], operand: str) -> list[str]:
    """Return the names to list: the operand if there is one, or else all. Raise `ComstarError` for an unknown
    operand.
    """
    if operand and operand not in names:
        raise ComstarError(f"{operand}: not found")
    return [operand] if operand else names


# --- logical units


def add_unit(host: Comstar, call: Invocation) -> None:
    properties = dict(setting.partition("=")[::2] for setting in call.given.get("p", "").splitlines())
    for name in properties.keys() - {"guid", "wcd"}:
        raise ComstarError(f"sunlab: the property {name}: not modelled in this lab")
    wanted = parse_guid(properties["guid"]) if "guid" in properties else ""
    guid = host.register(call.operand, create=call.verb == "create", guid=wanted)
    host.stored.files[guid] = call.operand
    print(f"Logical unit {'created' if call.verb == 'create' else 'imported'}: {guid}")


def resize_unit(host: Comstar, call: Invocation) -> None:
    from sunlab.storage import volumes

    guid = parse_guid(call.operand)
    size = volumes.parse_size(call.given.get("s", ""))
    if guid not in host.kernel.units or size <= 0:
        raise ComstarError("sunlab: modify-lu without a unit and its size: not modelled in this lab")
    device = host.kernel.units[guid][0]
    volumes.set_property(volumes.name_from_device(device), volumes.UNIT, f"{guid} {size}")
    host.kernel.units[guid] = (device, size)


def delete_unit(host: Comstar, call: Invocation) -> None:
    guid = parse_guid(call.operand)
    registered = host.kernel.units.pop(guid, None)
    if registered:
        host.stored.files.pop(guid, None)
        host.kernel.offline = [other for other in host.kernel.offline if other != guid]
    if "k" not in call.given and not host.stored.views.pop(guid, None) and not registered:
        raise ComstarError(f"{guid.lower()}: not found")


def list_units(host: Comstar, call: Invocation) -> None:
    """List the logical units, including unregistered ones that still have views."""
    for guid in select_names(list({**host.kernel.units, **host.stored.views}), call.operand.upper()):
        print(f"LU Name: {guid}")
        if "v" not in call.given:
            continue
        views = len(host.stored.views.get(guid, ()))
        if guid not in host.kernel.units:
            print_fields(
                {
                    "Operational Status": "unregistered",
                    "Provider Name": "unregistered",
                    "Alias": "-",
                    "View Entry Count": views,
                }
            )
            continue
        device, size = host.kernel.units[guid]
        print_fields(
            {
                "Operational Status": "Online" if host.kernel.stmf and guid not in host.kernel.offline else "Offline",
                "Provider Name": "sbd",
                "Alias": device,
                "View Entry Count": views,
                "Data File": device,
                "Meta File": "not set",
                "Size": size,
                "Block Size": 512,
                "Management URL": "not set",
                "Vendor ID": "SUN     ",
                "Product ID": "COMSTAR         ",
                "Serial Num": "not set",
                "Write Protect": "Disabled",
                "Writeback Cache": "Disabled",  # the default for a volume; the lab ignores wcd
                "Access State": "Active",
            }
        )


def set_online_state(host: Comstar, call: Invocation) -> None:
    """Run online-lu, offline-lu, online-target or offline-target."""
    kernel = host.kernel
    is_online = call.verb == "online"
    if is_online and not kernel.stmf:
        raise ComstarError("STMF service is offline")
    name = parse_guid(call.operand) if call.kind == "lu" else parse_device_id(call.operand)
    if name in kernel.targets:
        if not is_online:
            wait_for_logout(host, name)
        kernel.targets[name] = is_online
    elif name in kernel.units:
        kernel.offline = [other for other in kernel.offline if other != name] + ([] if is_online else [name])
    else:
        raise ComstarError(f"{call.operand}: not found")


def wait_for_logout(host: Comstar, target: str) -> None:
    """Wait as for an initiator that cannot receive the request to log out (idm_conn_sm.c, CS_S7_LOGOUT_REQ).

    A test's own server on the iSCSI port holds the connections, and they count for every target.
    """
    from sunlab.net import tcp_connections

    if not host.kernel.targets[target] or not tcp_connections.has_dead_connection(ISCSI_PORT):
        host.kernel.offlining.pop(target, None)
        return
    remaining_s = host.kernel.offlining.setdefault(target, time.monotonic() + LOGOUT_S) - time.monotonic()
    time.sleep(max(0.0, min(remaining_s, STATE_CHANGE_S)))
    if remaining_s > STATE_CHANGE_S:
        raise ComstarError("Target state change request submitted. Waiting for completion timed out.")
    del host.kernel.offlining[target]


def list_targets(host: Comstar, call: Invocation) -> None:
    for name in select_names(list(host.kernel.targets), call.operand):
        print(f"Target: {name}")
        if "v" in call.given:
            print_fields(
                {
                    "Operational Status": "Online" if host.kernel.targets[name] else "Offline",
                    "Provider Name": "iscsit",
                    "Alias": "-",
                    "Protocol": "iSCSI",
                    "Sessions": 0,
                }
            )


# --- groups


def create_group(host: Comstar, call: Invocation) -> None:
    if call.operand in host.stored.groups[call.kind]:
        raise ComstarError(f"{call.operand}: already exists")
    host.stored.groups[call.kind][call.operand] = []


def delete_group(host: Comstar, call: Invocation) -> None:
    group_members(host, call.kind, call.operand)
    if any(view[call.kind == "tg"] == call.operand for views in host.stored.views.values() for view in views.values()):
        raise ComstarError(f"{call.operand}: group is in use by existing view entry")
    del host.stored.groups[call.kind][call.operand]


def group_members(host: Comstar, kind: str, group: str) -> list[str]:
    if group not in host.stored.groups[kind]:
        raise ComstarError(f"{group}: not found")
    return host.stored.groups[kind][group]


def change_member(host: Comstar, call: Invocation) -> None:
    """Add a member to a group, or remove one.

    A name belongs to at most one group. Adding it to a second group gives the same error as adding it twice.
    """
    name = parse_device_id(call.operand)
    is_add = call.verb == "add"
    group = group_members(host, call.kind, call.given["g"])
    if is_add and any(name in other for other in host.stored.groups[call.kind].values()):
        raise ComstarError(f"{call.operand}: already exists")
    if not is_add and name not in group:
        raise ComstarError(f"{call.operand}: not found")
    if call.kind == "tg" and host.kernel.targets.get(name):
        raise ComstarError("STMF target must be offline")
    (group.append if is_add else group.remove)(name)


def list_groups(host: Comstar, call: Invocation) -> None:
    for group in select_names(list(host.stored.groups[call.kind]), call.operand):
        print(f"{TITLES[call.kind]} Group: {group}")
        for name in group_members(host, call.kind, group) if "v" in call.given else ():
            print(f"\tMember: {name}")


# --- views


def add_view(host: Comstar, call: Invocation) -> None:
    """Add a view to a logical unit, which need not be registered.

    Two views overlap if both their host groups and their target groups overlap (lun_map.c, stmf_add_view_entry).
    """
    guid = parse_guid(call.operand)
    hosts = call.given.get("h", ALL)
    targets = call.given.get("t", ALL)
    for kind, group in (("hg", hosts), ("tg", targets)):
        if group != ALL and group not in host.stored.groups[kind]:
            raise ComstarError(f"invalid {TITLES[kind].lower()} group")
    overlapping = {
        (unit, lun)
        for unit, views in host.stored.views.items()
        for hg, tg, lun in views.values()
        if (hg == hosts or ALL in (hg, hosts)) and (tg == targets or ALL in (tg, targets))
    }
    taken = {lun for _, lun in overlapping}
    wanted = call.given.get("n", str(first_free(taken)))
    number = int(wanted) if wanted.isdigit() else 0
    if number >= MAX_LUNS:
        raise ComstarError(f"{number}: Logical unit number must be less than {MAX_LUNS}")
    if any(unit == guid for unit, _ in overlapping):
        raise ComstarError("view entry exists")
    if number in taken:
        raise ComstarError("LUN already in use")
    views = host.stored.views.setdefault(guid, {})
    views[first_free(set(views))] = (hosts, targets, number)


def first_free(taken: set[int]) -> int:
    return min(set(range(len(taken) + 1)) - taken)


def select_views(host: Comstar, call: Invocation) -> dict[int, tuple[str, str, int]]:
    """Return the views of the unit that -l names, or only the entry that the operand names."""
    guid = parse_guid(call.given["l"])
    if guid not in host.stored.views:
        raise ComstarError(f"{guid.lower()}: no views found")
    views = {entry: view for entry, view in host.stored.views[guid].items() if call.operand in ("", str(entry))}
    if not views:
        separator = ":" if call.verb == "remove" else ","
        raise ComstarError(f"{guid.lower()}{separator} {call.operand}: not found")
    return views


def list_views(host: Comstar, call: Invocation) -> None:
    for entry, (hosts, targets, number) in sorted(select_views(host, call).items()):
        print(f"View Entry: {entry}")
        print_fields({"Host group": hosts, "Target group": targets, "LUN": number}, 13)


def remove_views(host: Comstar, call: Invocation) -> None:
    if "a" not in call.given and not call.operand:
        raise ComstarError("no view entries specified")
    guid = parse_guid(call.given["l"])
    for entry in select_views(host, call):
        del host.stored.views[guid][entry]
    if not host.stored.views[guid]:
        del host.stored.views[guid]


#: Subcommand -> its handler, its flags, its options that take a value, and whether it requires an operand.
SUBCOMMANDS = {
    "create-lu": (add_unit, "", "p", True),
    "modify-lu": (resize_unit, "", "s", True),
    "import-lu": (add_unit, "", "", True),
    "delete-lu": (delete_unit, "k", "", True),
    "list-lu": (list_units, "v", "", False),
    "list-target": (list_targets, "v", "", False),
    "add-view": (add_view, "", "nth", True),
    "list-view": (list_views, "", "l", False),
    "remove-view": (remove_views, "a", "l", False),
    **{
        f"{verb}-{kind}": (set_online_state, "", "", True)
        for verb in ("online", "offline")
        for kind in ("lu", "target")
    },
    **{f"{verb}-{kind}-member": (change_member, "", "g", True) for verb in ("add", "remove") for kind in TITLES},
    **{f"create-{kind}": (create_group, "", "", True) for kind in TITLES},
    **{f"delete-{kind}": (delete_group, "", "", True) for kind in TITLES},
    **{f"list-{kind}": (list_groups, "v", "", False) for kind in TITLES},
}


def run_subcommand(name: str, argv: list[str]) -> None:
    """Parse the arguments and run the subcommand. Raise `ComstarError` if it fails."""
    if name == "sunlab-method":
        with Comstar() as host:
            host.set_service_state(argv[0], argv[1] == "start")
        return
    if name not in SUBCOMMANDS:
        raise ComstarError(f"sunlab: {name or 'the usage text'}: not modelled in this lab")
    handler, flags, valued, needs_operand = SUBCOMMANDS[name]
    given, operands = parse_options([LONG_OPTIONS.get(word, word) for word in argv], flags, valued)
    if len(operands) > 1 and name != "delete-lu":
        raise ComstarError("sunlab: several operands: not modelled in this lab")
    if valued in ("g", "l") and valued not in given:
        raise ComstarError(f"{name}: -{valued} is required")
    if needs_operand and not operands:
        raise ComstarError(f"{name} requires an operand")
    verb, kind = name.split("-")[:2]
    errors = []
    with Comstar() as host:
        for operand in operands or [""]:
            try:
                handler(host, Invocation(verb, kind, given, operand))
            except ComstarError as refused:
                errors.append(str(refused))
    if errors:
        raise ComstarError("\nstmfadm: ".join(errors), len(errors))


def main(argv: list[str]) -> int:
    try:
        run_subcommand("".join(argv[:1]), argv[1:])
    except ComstarError as refused:
        sys.stderr.write(f"stmfadm: {refused}\n")
        return refused.status
    return 0
