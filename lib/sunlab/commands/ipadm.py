"""ipadm(8): manages the interfaces, IPMP groups and address objects of a lab node, on top of the Linux kernel.

Features that are not modelled (DHCP, VRRP, protocol properties and most interface properties) fail with a message that
states this. The exit status is 0 on success and 1 otherwise.
"""

from __future__ import annotations

import os
import sys

from sunlab.net import addresses
from sunlab.net.command_line import NetCommandError, NetUsageError
from sunlab.net.netlink import NetlinkError

#: Subcommand -> the module of sunlab.net that implements it, in a function that is named after the subcommand. These
#: modules are loaded on demand, so that the address subcommands start quickly.
LAZY_SUBCOMMANDS = {
    **dict.fromkeys(("show-if", "create-ip", "delete-ip", "enable-if", "disable-if"), "interfaces"),
    **dict.fromkeys(("create-ipmp", "delete-ipmp", "add-ipmp", "remove-ipmp"), "multipath"),
    **dict.fromkeys(("set-addrprop", "reset-addrprop", "show-addrprop", "set-ifprop", "show-ifprop"), "properties"),
}
ADDRESS_SUBCOMMANDS = {
    "show-addr": addresses.show_addr,
    "create-addr": addresses.create_addr,
    "delete-addr": addresses.delete_addr,
    "up-addr": addresses.up_addr,
    "down-addr": addresses.down_addr,
    "refresh-addr": addresses.refresh_addr,
    "enable-addr": addresses.enable_addr,
    "disable-addr": addresses.disable_addr,
}
LEGACY_SUBCOMMANDS = {"create-if": "create-ip", "delete-if": "delete-ip"}
NOT_MODELLED = ("reset-ifprop", "set-prop", "reset-prop", "show-prop", "create-vni", "delete-vni")


def run_subcommand(verb: str, args: list[str]) -> None:
    if verb in LEGACY_SUBCOMMANDS and addresses.here().create_if:
        verb = LEGACY_SUBCOMMANDS[verb]
    if verb in NOT_MODELLED:
        raise NetCommandError(f"sunlab: {verb}: not modelled in this lab")
    if verb in ADDRESS_SUBCOMMANDS:
        ADDRESS_SUBCOMMANDS[verb](args)
    elif verb in LAZY_SUBCOMMANDS:
        module = __import__(f"sunlab.net.{LAZY_SUBCOMMANDS[verb]}", fromlist=["*"])
        getattr(module, verb.replace("-", "_"))(args)
    else:
        raise NetUsageError("ipadm <subcommand> <args> ...", f"unknown subcommand '{verb}'")


def main(argv: list[str]) -> int:
    try:
        if argv:
            if not argv[0].startswith("show-") and os.geteuid() != 0:
                raise NetCommandError("Insufficient user authorizations")
            run_subcommand(argv[0], argv[1:])
        elif addresses.here().tree:
            addresses.show_tree()
        else:
            addresses.show_addr([])
    except NetUsageError as error:
        sys.stderr.write(f"ipadm: {error}\nusage: {error.form}\n")
        return 1
    except (NetCommandError, NetlinkError, PermissionError) as refused:
        sys.stderr.write(f"ipadm: {refused}")
        sys.stderr.flush()
        sys.stdout.write("\n")  # as die() in ipadm.c does
        return 1
    return 0
