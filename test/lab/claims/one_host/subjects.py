"""The descriptions of resource types for a real host, which use only the commands of Solaris and illumos.

No observer can look into that host, so each subject's `listing` prints all its traces. The name of everything that a
subject creates begins with `PREFIX`, by which local_host.py removes it.
"""

import os
from dataclasses import replace
from typing import Any

from lab.claims.subject import (
    DATA,
    FAIL,
    FAIL_AFTERWARDS,
    HANG_AFTERWARDS,
    RUN,
    Fault,
    Namesake,
    NotApplicable,
    Slot,
    Subject,
    Use,
)
from lab.claims.subjects import common
from lab.claims.subjects.programs import MANIFEST

PREFIX = "sdclaims"
DIRECTORY = f"/opt/{PREFIX}"
#: A network for documentation (RFC 5737), on an etherstub inside the host.
NETWORK = "203.0.113"
STUB = f"{PREFIX}0"
LINK = f"{PREFIX}1"
#: A server is a `sleep` whose argument begins with these digits.
SERVER_DIGITS = "864001"
#: In the order of the time that an installation takes.
BRANDS = ("sparse", "solaris", "lipkg", "ipkg")
IPADM = "/usr/sbin/ipadm"
ZONEADM = "/usr/sbin/zoneadm"
ZPOOL = "/usr/sbin/zpool"

_NEEDS_STANDBY = NotApplicable("only a standby shows that")
#: Kills the contract of a resource's method, as SMF does at a timeout. The coordinator's own commands are spared.
_KILL_METHOD_AFTERWARDS = """others=$(ctstat -v -t process | while IFS=: read key value; do
    case $key in
    (*'member processes') members=$value ;;
    (*'service fmri') case "$members $value" in (*" $$ "*/sundog/resource/*) echo $members ;; esac ;;
    esac
done | tr ' ' '\\n' | grep -v "^$$\\$")
if [ -n "$others" ]; then "$real" "$@"; hit; kill -9 $others $$; fi"""
#: Like the lab's server, this one loads its data once, and trusts its pid file only if that names the server.
_SERVER = """#!/bin/sh
pid_file={run}/{name}.pid
is_running() {{ pgrep -f 'sleep {seconds}$' | grep "^$(cat $pid_file 2>/dev/null)\\$" >/dev/null; }}
case $1 in
start)
    is_running && exit 0
    cd /
    cat /{name}/data > {run}/{name}.loaded
    /usr/bin/env sleep {seconds} </dev/null >/dev/null 2>&1 &
    echo $! > $pid_file
    until is_running; do sleep 0.2; done ;;
stop)
    is_running || exit 0
    kill $(cat $pid_file)
    while is_running; do sleep 0.2; done ;;
probe) is_running ;;
esac
"""
_FLAG_SCRIPT = """#!/bin/sh
case $1 in
start) echo {data} > {flag} ;;
stop) rm -f {flag} ;;
probe) test -f {flag} ;;
esac
"""
_ZONE_FILE = """create -b
set zonepath={zonepath}
set brand={brand}
set autoboot=false
set ip-type=shared
add fs; set dir=/www; set special={www}; set type=lofs; end
add fs; set dir=/tools; set special={tools}; set type=lofs; end
"""


class LocalSlot(Slot):
    @property
    def directory(self) -> str:
        return f"{DIRECTORY}/{self.name}"

    def disk(self, index: int = 0) -> str:
        """Return the name of a file in `DIRECTORY`. No real disk has such a name."""
        return f"{PREFIX}{self.number}d{index}s0"


def create_pool(pool: str, disk: str, size: str) -> str:
    """Return a command that creates a pool in a sparse file. An import finds that file by links among the devices."""
    file = f"{DIRECTORY}/{disk}"
    return (
        f"dd if=/dev/zero of={file} bs=1024k seek={size.removesuffix('M')} count=1 && "
        f"ln -s {file} /dev/dsk/{disk} && ln -s {file} /dev/rdsk/{disk} && zpool create -o cachefile=none {pool} {file}"
    )


def _describe(slot: Slot, keys: dict[str, Any], **fields: Any) -> Subject:
    return Subject(
        slot, keys, find_traces=lambda host: [], start_without_data=_NEEDS_STANDBY, lacks=_NEEDS_STANDBY, **fields
    )


def _list_commands(slot: Slot) -> dict[str, Any]:
    return {"type": "exec", **{method: f"{slot.directory}/control {method}" for method in ("start", "stop", "probe")}}


def describe_server_commands(slot: Slot) -> Subject:
    control = f"{slot.directory}/control"
    pid_file = f"{RUN}/{slot.name}.pid"
    seconds = f"{SERVER_DIGITS}{slot.number}"
    find_namesake = f"pgrep -f 'sleep {seconds}0$'"
    return _describe(
        slot,
        {**_list_commands(slot), "pidfile": pid_file},
        files={control: _SERVER.format(run=RUN, name=slot.name, seconds=seconds)},
        listing=f"pgrep -f 'sleep {seconds}$' | sed 's/^/process /'",
        use=Use(f"pgrep -f 'sleep {seconds}$' && grep {DATA} {RUN}/{slot.name}.loaded"),
        start_by_hand=f"{control} start",
        stop_by_hand=f"{control} stop",
        failed_start=Fault(control, "start", FAIL_AFTERWARDS),
        killed_start=Fault(control, "start", HANG_AFTERWARDS),
        failed_stop=Fault(control, "stop", FAIL),
        # The same program runs as the same user, and a stale pid file names it.
        namesake=Namesake(
            f"/usr/bin/env sleep {seconds}0 {common.IN_BACKGROUND} echo $! > {pid_file}",
            find_namesake,
            f"for pid in $({find_namesake}); do kill $pid; done; true",
        ),
        blockers=common.PROCESSES_ARE_KILLED,
    )


def _describe_service(slot: Slot, duration: str, stop_method: str) -> Subject:
    server = describe_server_commands(slot)
    fmri = f"svc:/site/{slot.name}:default"
    manifest = f"{slot.directory}/manifest.xml"
    control = f"{slot.directory}/control"
    text = MANIFEST.format(name=slot.name, user="root", control=control, stop=stop_method, duration=duration)
    return replace(
        server,
        keys={"type": "service", "fmri": fmri},
        files={**server.files, manifest: text},
        install=f"svccfg import {manifest}",
        start_by_hand=f"svcadm enable -st {fmri}",
        stop_by_hand=f"svcadm disable -st {fmri} && {server.stop_by_hand}",
    )


def describe_contract_service(slot: Slot) -> Subject:
    return _describe_service(slot, "contract", f"{slot.directory}/control stop")


def describe_transient_service(slot: Slot) -> Subject:
    return replace(
        _describe_service(slot, "transient", ":true"),
        killed_start=Fault(f"{slot.directory}/control", "start", '"$real" "$@"; hit; kill -9 $$'),
        failed_stop=NotApplicable("the stop method :true cannot fail"),
    )


def describe_oneshot_commands(slot: Slot) -> Subject:
    """The start leaves no process, but a file that only the stop command removes."""
    control = f"{slot.directory}/control"
    flag = f"{RUN}/{slot.name}.flag"
    return _describe(
        slot,
        {**_list_commands(slot), "oneshot": True},
        has_pool=False,
        files={control: _FLAG_SCRIPT.format(data=DATA, flag=flag)},
        listing=f"ls {flag}",
        use=Use(f"grep {DATA} {flag}"),
        start_by_hand=f"{control} start",
        stop_by_hand=f"{control} stop",
        failed_start=Fault(control, "start", FAIL_AFTERWARDS),
        killed_start=Fault(control, "start", _KILL_METHOD_AFTERWARDS),
        failed_stop=Fault(control, "stop", FAIL),
        namesake=NotApplicable("only the operator's commands know what the resource consists of"),
        blockers=NotApplicable("only the operator's commands know what could block them"),
    )


def describe_address(slot: Slot) -> Subject:
    address = f"{NETWORK}.10"
    find_object = f"ipadm show-addr -p -o addrobj,addr | sed -n 's,:{address}/24$,,p'"
    creating = f"create-addr*{address}/24*{LINK}/sd*"
    return _describe(
        slot,
        {"type": "floating-ip", "address": f"{address}/24", "interface": LINK},
        has_pool=False,
        # Older releases of illumos have only create-if.
        install=f"dladm create-etherstub -t {STUB} && dladm create-vnic -t -l {STUB} {LINK} && "
        f"{{ ipadm create-ip -t {LINK} || ipadm create-if -t {LINK}; }} && "
        f"ipadm create-addr -t -T static -a {NETWORK}.1/24 {LINK}/host",
        listing=f"ipadm show-addr -p -o addr | grep '^{address}/24$'",
        use=Use(f"ipadm show-addr -p -o addr,state | grep '^{address}/24:ok$'"),
        start_by_hand=f"ipadm create-addr -t -T static -a {address}/24 {LINK}/byhand",
        stop_by_hand=f"ipadm delete-addr $({find_object})",
        failed_start=Fault(IPADM, creating, FAIL_AFTERWARDS),
        killed_start=Fault(IPADM, creating, _KILL_METHOD_AFTERWARDS),
        failed_stop=Fault(IPADM, f"delete-addr*{LINK}/sd*", FAIL),
        # The text of this address begins with that of the resource's.
        namesake=Namesake(
            f"ipadm create-addr -t -T static -a {address}0/24 {LINK}/other",
            f"ipadm show-addr -p -o addr,state {LINK}/other | grep :ok",
            f"ipadm delete-addr {LINK}/other",
        ),
        blockers=NotApplicable("no user of an address keeps the host from deleting it"),
    )


def describe_pool(slot: Slot) -> Subject:
    pool = slot.name
    importing = f"import\\ *\\ {pool}"
    disk = slot.disk(1)
    return _describe(
        slot,
        {"type": "zpool", "pool": pool},
        stops_only_with_group=True,
        listing=f"zpool list -H -o name | grep '^{pool}$'",
        use=Use(f"grep {DATA} /{pool}/data"),
        start_by_hand=f"zpool import -o cachefile=none {pool}",
        stop_by_hand=f"zpool export {pool}",
        failed_start=Fault(ZPOOL, importing, FAIL_AFTERWARDS),
        killed_start=Fault(ZPOOL, importing, _KILL_METHOD_AFTERWARDS),
        failed_stop=Fault(ZPOOL, f"export\\ {pool}", FAIL),
        # An exported pool has the same name. Any import would change its first label.
        namesake=Namesake(
            f"{create_pool(pool, disk, '96M')} && zpool export {pool}",
            f"dd if={DIRECTORY}/{disk} bs=256k count=1 2>/dev/null | cksum",
            f"rm -f /dev/dsk/{disk} /dev/rdsk/{disk} {DIRECTORY}/{disk}",
        ),
        blockers={"shell": common.sit_in(slot, f"/{pool}"), "mount": common.mount_on(slot, f"/{pool}/below")},
    )


def describe_zone(slot: Slot, brand: str, install_options: str) -> Subject:
    zone = slot.name
    zonepath = f"/{slot.name}/zone"
    www = f"/{slot.name}/www"
    tools = f"{slot.directory}/tools"
    file = f"{DIRECTORY}/{zone}.cfg"
    zoneadm = f"zoneadm -z {zone}"
    configure = f"{{ {zoneadm} list || zonecfg -z {zone} -f {file}; }}"
    # A minimal brand has no login, and in the lab only the zone sees its loopback mounts.
    read_data = f"grep {DATA} {zonepath}/root/www/data || zlogin {zone} grep {DATA} /www/data"
    # Only the brands of illumos that use pkg have this root, and may refuse an attach because of var/pkg/linked.
    attach = (
        f"mount -F zfs {zonepath[1:]}/ROOT/zbe {zonepath}/root; rm -rf {zonepath}/root/var/pkg/linked; {zoneadm} attach"
    )
    return _describe(
        slot,
        {"type": "zone", "zone": zone, "config": os.path.basename(file)},
        # A kernel without 32-bit support cannot read a file beyond 2 GiB, and has only small zones.
        pool_size="8000M" if brand in ("solaris", "lipkg", "ipkg") else "2000M",
        files={file: _ZONE_FILE.format(zonepath=zonepath, brand=brand, www=www, tools=tools)},
        install=f"chmod 644 {file} && mkdir -p {tools}",
        populate=f"mkdir {www} && echo {DATA} > {www}/data && {configure} && {zoneadm} install {install_options} && "
        f"{zoneadm} detach && zonecfg -z {zone} delete -F",
        listing=f"zoneadm list -p | cut -d: -f2 | grep '^{zone}$'",
        use=Use(f"{zoneadm} list -p | grep :running: && {{ {read_data}; }}"),
        start_by_hand=f"{configure} && {{ {zoneadm} list -p | grep :installed: || {{ {attach}; }}; }} && "
        f"{zoneadm} boot",
        stop_by_hand=f"{zoneadm} halt",
        failed_start=Fault(ZONEADM, f"-z\\ {zone}\\ boot*", FAIL_AFTERWARDS),
        killed_start=Fault(ZONEADM, f"-z\\ {zone}\\ boot*", HANG_AFTERWARDS),
        failed_stop=Fault(ZONEADM, f"-z\\ {zone}\\ shutdown* | -z\\ {zone}\\ halt*", FAIL),
        namesake=NotApplicable("a host has only one zone of a name"),
        blockers={
            "shell in its root": common.sit_in(slot, f"{zonepath}/root"),
            "shell in its loopback mount": common.sit_in(slot, f"{zonepath}/root/tools"),
        },
    )


def list_subjects(brand: str, install_options: str) -> list[Subject]:
    descriptions = {
        "service-contract": describe_contract_service,
        "service-transient": describe_transient_service,
        "exec-server": describe_server_commands,
        "exec-oneshot": describe_oneshot_commands,
        "floating-ip": describe_address,
        "zpool": describe_pool,
        "zone": lambda slot: describe_zone(slot, brand, install_options),
    }
    return [
        describe(LocalSlot(f"{PREFIX}-{name}", number)) for number, (name, describe) in enumerate(descriptions.items())
    ]
