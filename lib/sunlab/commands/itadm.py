"""itadm(8): manages iSCSI targets, with the messages of itadm.c of illumos. The exit status is the error number."""

from __future__ import annotations

import errno
import re
import sys

from sunlab.storage.comstar import Comstar, ComstarError, parse_options

SERVICE = "svc:/network/iscsi/target:default"
OFFLINE_MESSAGE = (
    "The iSCSI target service must be online before running this command.\n"
    f"Use 'svcadm enable -r {SERVICE}'\nto enable the service and its prerequisite services and/or\n"
    f"'svcs -x {SERVICE}' to determine why it is not online.\n"
)
#: RFC 7143, 4.2.7; libiscsit.c, validate_iscsi_name.
NAME_PATTERN = r"iqn\.\d{4}-(0\d|1[0-2])\.[a-z0-9.:-]{1,211}|eui\.[0-9A-Fa-f]{16}"


def create_target(host: Comstar, opts: dict[str, str], operand: str) -> None:
    """Create a target. A new target is online at once and belongs to no group."""
    name = opts.get("n", operand)
    if not name:
        raise ComstarError("sunlab: a target without a name: not modelled in this lab")
    if not name.startswith(("iqn.", "eui.")):
        raise ComstarError(f"Invalid name {name}", errno.EINVAL)
    if not re.fullmatch(NAME_PATTERN, name):
        raise ComstarError(f"Invalid iSCSI name {name}", errno.EFAULT)
    if name in host.stored.targets:
        raise ComstarError(f"iSCSI target {name} already configured", errno.EEXIST)
    host.stored.targets.append(name)
    host.kernel.targets[name] = host.kernel.stmf
    print(f"Target {name} successfully created")


def delete_target(host: Comstar, opts: dict[str, str], name: str) -> None:
    """Delete a target. Its name remains a member of its target group."""
    if name not in host.stored.targets:
        raise ComstarError(f"Target {name} not found")
    if host.kernel.targets[name] and "f" not in opts:
        raise ComstarError(
            f"The target is online or busy. Use the -f (force) option, or 'stmfadm offline-target {name}'", errno.EBUSY
        )
    host.stored.targets.remove(name)
    del host.kernel.targets[name]


def list_targets(host: Comstar, opts: dict[str, str], name: str) -> None:
    if name and name not in host.stored.targets:
        raise ComstarError(f"Target {name} not found!\n")
    rows = [
        (target_name, "online" if is_online else "offline", "0")
        for target_name, is_online in host.kernel.targets.items()
        if name in ("", target_name)
    ]
    for target, state, sessions in [("TARGET NAME", "STATE", "SESSIONS"), *rows] if rows else ():
        print(f"{target:<61}" + "\t" * (len(target) > 60) + f"{state:<9}{sessions:<9}")


#: Subcommand -> its handler, its flags, and its options that take a value.
SUBCOMMANDS = {
    "create-target": (create_target, "", "n"),
    "delete-target": (delete_target, "f", ""),
    "list-target": (list_targets, "", ""),
}


def main(argv: list[str]) -> int:
    name = "".join(argv[:1])
    if name not in SUBCOMMANDS:
        sys.stderr.write(f"itadm: sunlab: {name or 'the usage text'}: not modelled in this lab\n")
        return 1
    handler, flags, valued = SUBCOMMANDS[name]
    try:
        opts, operands = parse_options(argv[1:], flags, valued)
        with Comstar() as host:
            if not host.kernel.iscsi:
                sys.stderr.write(OFFLINE_MESSAGE)
                return 1
            handler(host, opts, "".join(operands[:1]))
    except ComstarError as refused:
        sys.stderr.write(f"{refused}\nitadm {name} failed with error {refused.status}\n")
        return refused.status
    return 0
