"""The types that run an operator's own programs: service, exec and ocf."""

from dataclasses import replace
from typing import Any

from lab.claims.subject import (
    DATA,
    FAIL,
    FAIL_AFTERWARDS,
    HANG_AFTERWARDS,
    KILL_METHOD_AFTERWARDS,
    RUN,
    Fault,
    Namesake,
    NotApplicable,
    Slot,
    Subject,
    Use,
)
from lab.claims.subjects import common

#: Like Redis, this server loads its data once, and also starts without any. Its stop follows the example of many init
#: scripts: it trusts the pid file only if that names a server on the right port.
SERVER = """#!/bin/sh
pid_file={run}/{name}.pid
is_running() {{ grep -qs LISTEN:{port}, /proc/$(cat $pid_file 2>/dev/null)/cmdline; }}
case $1 in
start)
    is_running && exit 0
    cd /
    touch {job}
    echo "data=$(cat /{name}/data)" > {run}/{name}.loaded
    socat -U TCP-LISTEN:{port},fork,reuseaddr OPEN:{run}/{name}.loaded </dev/null >/dev/null 2>&1 &
    echo $! > $pid_file
    until is_running; do sleep 0.1; done ;;
stop)
    rm -f {job}
    is_running || exit {status_if_stopped}
    kill $(cat $pid_file)
    while is_running; do sleep 0.1; done ;;
probe) is_running ;;
esac
"""
ADDRESS_SCRIPT = """#!/bin/sh
exists() {{ ipadm show-addr net0/script{number} >/dev/null 2>&1; }}
case $1 in
start) touch {job}; exists || ipadm create-addr -t -T static -a {address}/24 net0/script{number} ;;
stop) rm -f {job}; ! exists || ipadm delete-addr net0/script{number} ;;
probe) grep -qw {address} /proc/net/fib_trie ;;
esac
"""
AGENT = """#!/bin/sh
case $1 in
meta-data) echo '<resource-agent><parameters/><actions><action name="validate-all"/></actions></resource-agent>' ;;
validate-all) id {user} >/dev/null || exit 5 ;;
start | stop) {as_user} {control} $1 ;;
monitor) {control} probe || exit 7 ;;
*) exit 3 ;;
esac
"""
MANIFEST = """<!DOCTYPE service_bundle SYSTEM '/usr/share/lib/xml/dtd/service_bundle.dtd.1'>
<service_bundle type='manifest' name='{name}'><service name='site/{name}' type='service' version='1'>
<create_default_instance enabled='false'/>
<method_context working_directory='/'><method_credential user='{user}'/></method_context>
<exec_method type='method' name='start' timeout_seconds='120' exec='{control} start'/>
<exec_method type='method' name='stop' timeout_seconds='60' exec='{stop}'/>
<property_group name='startd' type='framework'><propval name='duration' type='astring' value='{duration}'/>
</property_group></service></service_bundle>"""


def _locate_control(slot: Slot) -> str:
    return f"{slot.directory}/control"


def _locate_job(slot: Slot) -> str:
    """The file stands for a crontab. A boot does not empty its directory."""
    return f"/var/tmp/{slot.name}.job"


def _describe_server(slot: Slot, keys: dict[str, Any], status_if_stopped: int = 0) -> Subject:
    control = _locate_control(slot)
    start = f"{common.as_user(slot)} {control} start"
    job = _locate_job(slot)
    script = SERVER.format(run=RUN, name=slot.name, port=slot.port, job=job, status_if_stopped=status_if_stopped)
    other_server = f"socat -U TCP-LISTEN:{slot.port + 500},fork,reuseaddr OPEN:/dev/null"
    return Subject(
        slot,
        keys,
        files={control: script},
        file_on_host=job,
        install=common.add_user(slot),
        find_traces=lambda host: host.find_processes(slot.uid, "^socat .*LISTEN"),
        use=Use(f"socat -u TCP:$1:{slot.port} - | grep -x data={DATA}", is_on_client=True),
        start_by_hand=start,
        stop_by_hand=f"{common.as_user(slot)} {control} stop",
        failed_start=Fault(control, "start", FAIL_AFTERWARDS),
        killed_start=Fault(control, "start", HANG_AFTERWARDS),
        failed_stop=Fault(control, "stop", FAIL),
        start_without_data=start,
        lacks={**common.lack_user(slot), "program": common.lack_files(control)},
        # The same program runs as the same user, and a stale pid file names it.
        namesake=Namesake(
            f"{common.as_user(slot, is_namesake=True)} {other_server} {common.IN_BACKGROUND} "
            f"echo $! > {RUN}/{slot.name}.pid; chown {slot.user} {RUN}/{slot.name}.pid",
            common.list_namesake(slot),
            common.end_namesake(slot),
        ),
        blockers=common.PROCESSES_ARE_KILLED,
        exemptions=common.NOT_FOUND_AT_BOOT,
    )


def _describe_service(slot: Slot, duration: str, stop_method: str) -> Subject:
    fmri = f"svc:/site/{slot.name}:default"
    server = _describe_server(slot, {"type": "service", "fmri": fmri})
    manifest = f"{slot.directory}/manifest.xml"
    text = MANIFEST.format(
        name=slot.name, user=slot.user, control=_locate_control(slot), stop=stop_method, duration=duration
    )
    return replace(
        server,
        files={**server.files, manifest: text},
        file_on_host="",  # the service is taken to consist of its processes
        install=f"{server.install} && svccfg import {manifest}",
        start_by_hand=f"svcadm enable -st {fmri}",
        stop_by_hand=f"svcadm disable -st {fmri} && {server.stop_by_hand}",
        start_without_data=f"svcadm enable -st {fmri}",
    )


def describe_contract_service(slot: Slot) -> Subject:
    return _describe_service(slot, "contract", f"{_locate_control(slot)} stop")


def describe_transient_service(slot: Slot) -> Subject:
    """These are the defaults of svcbundle: SMF neither watches the server nor stops it."""
    return replace(
        _describe_service(slot, "transient", ":true"),
        killed_start=Fault(_locate_control(slot), "start", '"$real" "$@"; hit; kill -9 $$'),
        failed_stop=NotApplicable("the stop method :true cannot fail"),
    )


def _list_commands(slot: Slot) -> dict[str, Any]:
    return {"type": "exec", **{method: f"{_locate_control(slot)} {method}" for method in ("start", "stop", "probe")}}


def describe_server_commands(slot: Slot) -> Subject:
    return _describe_server(slot, {**_list_commands(slot), "user": slot.user, "pidfile": f"{RUN}/{slot.name}.pid"})


def describe_strict_commands(slot: Slot) -> Subject:
    """The stop command exits with 1 if the server is not running, as many do."""
    server = _describe_server(slot, {**_list_commands(slot), "user": slot.user}, status_if_stopped=1)
    return replace(server, may_be_unproven=True)


def describe_oneshot_commands(slot: Slot) -> Subject:
    """The start leaves no process, but an address that only the stop command removes."""
    control = _locate_control(slot)
    return Subject(
        slot,
        {**_list_commands(slot), "oneshot": True},
        has_pool=False,
        files={control: ADDRESS_SCRIPT.format(address=slot.address, number=slot.number, job=_locate_job(slot))},
        file_on_host=_locate_job(slot),
        find_traces=lambda host: host.find_address(slot.address),
        use=Use(f"ping -c 1 -w 2 {slot.address}"),
        start_by_hand=f"{control} start",
        stop_by_hand=f"{control} stop",
        failed_start=Fault(control, "start", FAIL_AFTERWARDS),
        killed_start=Fault(control, "start", KILL_METHOD_AFTERWARDS),
        failed_stop=Fault(control, "stop", FAIL),
        start_without_data=NotApplicable("it needs no other resource"),
        lacks={"program": common.lack_files(control)},
        namesake=NotApplicable("only the operator's commands know what the resource consists of"),
        blockers=NotApplicable("only the operator's commands know what could block them"),
        exemptions=common.NOT_FOUND_AT_BOOT,
    )


def describe_script_commands(slot: Slot) -> Subject:
    """The start leaves a process, and also the address, which outlives that process."""
    oneshot = describe_oneshot_commands(slot)
    commands = _list_commands(slot)
    start_helper = f"{{ setpriv --reuid {slot.uid} sleep 100000 {common.IN_BACKGROUND} }}"
    end_helper = f"{{ kill $({common.PGREP} -U {slot.uid}) || true; }}"
    start = f"{commands['start']} && {start_helper}"
    stop = f"{commands['stop']} && {end_helper}"
    return replace(
        oneshot,
        keys={**commands, "start": start, "stop": stop},
        find_traces=lambda host: oneshot.find_traces(host) + host.find_processes(slot.uid, "^sleep"),
        start_by_hand=start,
        stop_by_hand=stop,
    )


def describe_script_service(slot: Slot) -> Subject:
    """The start method of this transient service leaves no process, and only its stop method removes the address."""
    oneshot = describe_oneshot_commands(slot)
    fmri = f"svc:/site/{slot.name}:default"
    control = _locate_control(slot)
    manifest = f"{slot.directory}/manifest.xml"
    text = MANIFEST.format(name=slot.name, user="root", control=control, stop=f"{control} stop", duration="transient")
    return replace(
        oneshot,
        keys={"type": "service", "fmri": fmri},
        files={**oneshot.files, manifest: text},
        install=f"svccfg import {manifest}",
        start_by_hand=f"svcadm enable -st {fmri}",
        stop_by_hand=f"svcadm disable -st {fmri}",
        killed_start=Fault(control, "start", '"$real" "$@"; hit; kill -9 $$'),
    )


def describe_agent(slot: Slot) -> Subject:
    agent = f"{slot.directory}/agent"
    server = _describe_server(slot, {"type": "ocf", "agent": agent})
    text = AGENT.format(user=slot.user, as_user=common.as_user(slot), control=_locate_control(slot))
    return replace(
        server,
        files={**server.files, agent: text},
        lacks={"agent": common.lack_files(agent), "user": common.lack_user(slot)["user"]},
    )
