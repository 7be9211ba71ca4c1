"""in.mpathd(8): moves the addresses of an IPMP group away from a failed link.

Failure detection is link-based only. The daemon sends no probes and has no timer: it waits for the kernel's link
events. It starts when the node's first group is created.
"""

from __future__ import annotations

import os
import sys

from sunlab.net import address_objects, ipmp_groups, netlink

PID_FILE = "/var/run/ipadm/mpathd.pid"
LOG = "/var/log/mpathd.log"
#: With these sysctls a member answers ARP only for its own addresses, and nothing is routed over a member whose link is
#: down.
SYSCTLS = (("arp_ignore", "1"), ("arp_announce", "2"), ("ignore_routes_with_linkdown", "1"))


def rebind_addresses() -> None:
    """Bind each address of each group to the right member, and announce the addresses that have moved."""
    links = address_objects.links()
    by_index = {link.index: name for name, link in links.items()}
    link_of = {assigned.address: by_index[assigned.index] for assigned in netlink.addresses()}
    groups_by_name = ipmp_groups.read()
    for group in groups_by_name.values():
        group_addresses = {
            addrobj.address: addrobj
            for addrobj in address_objects.all_addresses(links)
            if addrobj.interface == group.name and addrobj.state in ("ok", "inaccessible")
        }
        bound = {address: link_of.get(address, "") for address in group_addresses}
        for address, member in ipmp_groups.choose_bindings(group, links, bound).items():
            if member == bound[address]:
                continue
            if bound[address]:
                address_objects.remove_from_link(links[bound[address]], address)
            addrobj = group_addresses[address]
            addrobj.state = address_objects.add_to_link(links[member], address, addrobj.prefix, addrobj.deprecated)
            address_objects.save_object(addrobj)


def is_running() -> bool:
    try:
        with open(PID_FILE) as file:
            pid = int(file.read())
        os.kill(pid, 0)
    except (OSError, ValueError):
        return False
    return True


def ensure_running() -> None:
    """Start the daemon unless it is running. Return when it is listening for events."""
    if is_running():
        return
    for name, value in SYSCTLS:
        with open(f"/proc/sys/net/ipv4/conf/all/{name}", "w") as file:
            file.write(value)
    ready_read, ready_write = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            os.close(ready_read)
            _become_daemon(ready_write)
            serve(ready_write)
        finally:
            os._exit(1)
    os.close(ready_write)
    os.waitpid(child, 0)
    os.read(ready_read, 1)
    os.close(ready_read)


def _become_daemon(ready_write: int) -> None:
    os.setsid()
    if os.fork() != 0:
        os._exit(0)
    _leave_caller_contract()
    os.chdir("/")
    null = os.open("/dev/null", os.O_RDWR)
    log = os.open(LOG, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
    for descriptor, source in ((0, null), (1, null), (2, log)):
        os.dup2(source, descriptor)
    os.closerange(3, ready_write)
    os.closerange(ready_write + 1, 256)


def _leave_caller_contract() -> None:
    """Move to a contract of its own, so that the daemon outlives the method or command that created the group."""
    contract = "/system/contract/in.mpathd"
    os.makedirs(contract, exist_ok=True)
    with open(f"{contract}/cgroup.procs", "w") as procs:
        procs.write("0")


def serve(ready_write: int) -> None:
    """Run the daemon's loop. A byte on the descriptor `ready_write` reports that the daemon is ready."""
    events = netlink.open_link_event_socket()
    with open(PID_FILE, "w") as file:
        file.write(str(os.getpid()))
    os.write(ready_write, b"x")
    os.close(ready_write)
    while True:
        try:
            rebind_addresses()
            events.recv(1 << 16)
        # This includes ENOBUFS, which means that events were lost, so the links are checked again at once.
        except (OSError, netlink.NetlinkError) as error:
            sys.stderr.write(f"in.mpathd: {error}\n")
            sys.stderr.flush()
