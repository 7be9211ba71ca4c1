"""Converts the settings of the whole cluster: the heartbeat timeout, self-fencing and the defaults of recovery."""

from sundog.clusterpro.importer.draft import SAFETY, TODO, Draft
from sundog.clusterpro.importer.yaml_writer import format_duration
from sundog.messages import msg

DEFAULT_HEARTBEAT_TIMEOUT_S = 90
MAX_HEARTBEAT_TIMEOUT_S = 60
#: NEC's notes on clpcfset give these two for the PID monitor. For other types they are assumed.
DEFAULT_RESTARTS = 3
DEFAULT_MOVES = 1
#: CLUSTERPRO counts restarts without a window.
RESTART_WINDOW_S = 3600
_BOOKKEEPING = (msg("it is CLUSTERPRO's own bookkeeping"), "")
_CONSOLE = (msg("it configures NEC's web interface"), msg("set up Sundog's console: docs/guide/console.md"))
#: Settings that have no equivalent: the reason, and what to do.
_UNSUPPORTED = {
    "trekking": _BOOKKEEPING,
    "dummyconf": _BOOKKEEPING,
    "cluster/uuid": _BOOKKEEPING,
    "webmgr/client/objectnumber": _BOOKKEEPING,
    "webmgr": _CONSOLE,
    "webalert": (msg("Sundog keeps its own journal"), msg("read it with 'sundog log'")),
    "pm": (
        msg("SMF restarts Sundog's daemons, and a node resets itself if its lease expires meanwhile"),
        "",
    ),
    "cluster/networkpartition": (
        msg("a node that loses quorum while it runs a group always resets itself"),
        "",
    ),
    "cluster/rsctimeout": (msg("a start or stop that times out counts as failed"), msg("see recovery.on_stop_failed")),
    "cluster/survive": (
        msg("Sundog does not spare the last node a final action"),
        msg("check each 'final: reset-host'"),
    ),
    "server/survive": (msg("Sundog does not spare one node after a partition"), msg("see docs/quorum.md")),
    "cluster/syslog": (msg("Sundog's syslog format is fixed"), msg("adapt the rules that match CLUSTERPRO's messages")),
    "cluster/sysinfo": (msg("Sundog collects no system statistics"), msg("see docs/reference/host-monitors.md")),
    "cluster/cialert": (msg("Sundog does not drive the chassis lamp"), msg("use an alert of type command")),
    "servergroup": (
        msg("Sundog has no server groups"),
        msg("order each group's nodes so that those of one site come first"),
    ),
}


def convert_settings(draft: Draft) -> None:
    for tag in ("charset", "encode"):
        draft.root.child(f"all/{tag}").mark_changed((), msg("cluster.yaml is UTF-8; scripts keep their encoding"))
    system = draft.root.child("all/serveros")
    if system.text.lower() == "linux":
        system.mark_changed(
            (), msg("Sundog runs on Solaris and illumos"), msg("check the paths and commands in every script")
        )
    else:
        system.mark_carried()
    _convert_heartbeat_timeout(draft)
    _convert_shutdown_monitor(draft)
    _convert_recovery_defaults(draft)
    for path, (text, action) in _UNSUPPORTED.items():
        for element in draft.root.all(path):
            element.mark_unsupported(text, action)


def read_heartbeat_timeout_s(draft: Draft) -> int:
    """The unit is milliseconds. A number below 1000 can only be seconds."""
    number = draft.read_number(draft.root.child("cluster/heartbeat/timeout"), DEFAULT_HEARTBEAT_TIMEOUT_S)
    return max(number if number < 1000 else round(number / 1000), 1)


def _convert_heartbeat_timeout(draft: Draft) -> None:
    element = draft.root.child("cluster/heartbeat/timeout")
    interval = draft.root.child("cluster/heartbeat/interval")
    path = ("timing", "timeout")
    seconds = read_heartbeat_timeout_s(draft)
    draft.read_number(interval, 0)
    if draft.is_single:
        draft.root.child("cluster/heartbeat").mark_unsupported(msg("a single host has no heartbeats"))
        return
    interval.mark_changed(path, msg("Sundog derives the interval from the timeout"))
    draft.set(path, draft.options.heartbeat_timeout or f"{min(seconds, MAX_HEARTBEAT_TIMEOUT_S)}s", element)
    if draft.options.heartbeat_timeout:
        element.mark_changed(path, msg("--heartbeat-timeout replaces it"))
    elif seconds > MAX_HEARTBEAT_TIMEOUT_S:
        text = msg(
            "CLUSTERPRO's heartbeat timeout of {seconds} s became Sundog's longest, {max_heartbeat_timeout_s} s",
            seconds=seconds,
            max_heartbeat_timeout_s=MAX_HEARTBEAT_TIMEOUT_S,
        )
        action = msg(
            "choose a timeout with --heartbeat-timeout; a failover waits this long, so consider Sundog's default of 2s"
        )
        element.mark_changed(path, text, action)
        draft.add_note(TODO, "heartbeat-timeout", element, path, text, action)
    else:
        element.mark_carried(path)
    text = msg(
        "a node that runs a group resets itself when it has had no quorum for timing.timeout; this cannot be turned off"
    )
    draft.add_note(SAFETY, "self-fencing", element, (), text, msg("read docs/safety.md"))


def _convert_shutdown_monitor(draft: Draft) -> None:
    path = ("protection", "shutdown")
    section = draft.root.child("haltp")
    switch = draft.root.child("cluster/haltp")
    if draft.read_number(switch, 1):
        switch.mark_carried(path)
    else:
        switch.mark_unsupported(
            msg("Sundog always limits the time of a shutdown"), msg("raise protection.shutdown if needed")
        )
    if section.child("timeout").text and not draft.read_switch(section.child("usehb"), True):
        draft.copy_seconds(section.child("timeout"), path, 0, 10, 23 * 3600)
        section.child("usehb").mark_carried(path)
    else:
        for tag in ("timeout", "usehb"):
            section.child(tag).mark_changed(path, msg("the limit follows from the stop timeouts of the resources"))
    for tag in ("method", "action"):
        section.child(tag).mark_changed(path, msg("Sundog's failfast daemon resets a host whose shutdown stalls"))


def _convert_recovery_defaults(draft: Draft) -> None:
    switch = draft.root.child("rm/errordetect/norecovery")
    draft.is_recovery_disabled = draft.read_switch(switch, False)
    switch.mark_carried(("recovery",), msg("with 1, no monitor restarts or moves anything"))
    draft.add_comment(("recovery",), "CLUSTERPRO's defaults, except that a restart is forgotten after restart_window.")
    draft.set(("recovery", "restarts"), 0 if draft.is_recovery_disabled else DEFAULT_RESTARTS)
    draft.set(("recovery", "restart_window"), format_duration(RESTART_WINDOW_S))
    if not draft.is_single:
        draft.set(("recovery", "moves"), 0 if draft.is_recovery_disabled else DEFAULT_MOVES)
    draft.set(("recovery", "final"), "nothing")
