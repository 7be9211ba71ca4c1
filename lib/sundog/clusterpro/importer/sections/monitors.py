"""Converts monitor resources, and decides where each belongs.

CLUSTERPRO lists all monitors in one place. `target` names the resource during whose activity a monitor runs, and
`relation` names what it recovers. In Sundog a monitor belongs to the group that it recovers, or else to the host. The
monitors that only ask whether a resource is still active become that resource's health check.
"""

import copy
from typing import NamedTuple

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.clusterpro.importer.behaviour import MonitorBehaviour, RecoveryStage
from sundog.clusterpro.importer.draft import PLACEHOLDER, SAFETY, TODO, Draft
from sundog.clusterpro.importer.elements import Element, KeyPath
from sundog.clusterpro.importer.names import Namespace
from sundog.clusterpro.importer.sections import monitor_comparison, monitor_recovery, monitor_timing
from sundog.clusterpro.importer.sections.groups import ImportedGroup
from sundog.clusterpro.importer.sections.monitor_comparison import ImportedCheck, record_omission
from sundog.clusterpro.importer.sections.monitor_interactions import DescribedCheck, add_todos_for_interactions
from sundog.clusterpro.importer.sections.monitor_rules import add_todos_for_rules
from sundog.clusterpro.importer.sections.monitor_types import MONITOR_TYPES, MonitorJob
from sundog.clusterpro.importer.sections.overrides import convert_overrides
from sundog.clusterpro.importer.sections.settings import read_heartbeat_timeout_s
from sundog.clusterpro.importer.yaml_writer import format_duration
from sundog.config.fields import quoted
from sundog.messages import msg

MAX_MONITORS = 1024
#: The most monitors in cluster.yaml, where one that recovers all groups has a copy in each.
MAX_COPIES = 4096
COMBINATION = "mtw"
#: The monitors that become a health check: the resource's type, and NEC's interval, timeout and retries. No published
#: source confirms these numbers.
_HEALTH_CHECKS = {
    "fipw": ("fip", 60, 60, 1),
    "volmgrw": ("volmgr", 60, 120, 1),
    "pidw": ("exec", 5, 60, 0),
    "vmw": ("vm", 10, 30, 0),
    "ddnsw": ("ddns", 60, 120, 0),
}
_OWN_MONITOR = msg("write a monitor of type command, or do without")
_MIRROR = (msg("it watches a mirror disk"), msg("a zfs-replica resource has its own health check"))
_SYSTEM = (msg("Sundog has one monitor for each system resource"), msg("add some of docs/reference/host-monitors.md"))
#: Why a monitor is not imported, and what to do.
_OMITTED = {
    **dict.fromkeys(("mdw", "mdnw", "hdw", "hdnw"), _MIRROR),
    **dict.fromkeys(("sraw", "psrw"), _SYSTEM),
    "arpw": (msg("the kernel announces a floating address"), _OWN_MONITOR),
    "vipw": (msg("it watches a virtual IP resource"), _OWN_MONITOR),
}
_REPLACEMENTS = {
    "mrw": msg("see the events of docs/reference/cluster-links.md, or use a monitor of type command"),
    "jraw": msg("use a monitor of type tomcat, wildfly, weblogic or http"),
    "otxw": msg("use a monitor of type http"),
}


class Placement(NamedTuple):
    """The groups that get a monitor, none for a host monitor, and the resource that it recovers, if it names one."""

    groups: list[ImportedGroup]
    resource: str = ""


class MonitorConverter:
    def __init__(self, draft: Draft, groups: dict[str, ImportedGroup], host_names: Namespace) -> None:
        self.draft = draft
        self.groups = groups
        self.host_names = host_names
        self.owners = {key: group for group in groups.values() for key in group.members}
        self.monitors = draft.index_by_name(draft.list_typed("monitor"), "monitor", MAX_MONITORS)
        self.unique_names = Namespace(self.monitors)
        self.paths: dict[str, list[KeyPath]] = {}  # where each monitor of clp.conf now is
        self.copies = 0
        self.checks: list[ImportedCheck] = []

    def convert_all(self) -> None:
        for element in self.monitors.values():
            if element.tag in MONITOR_TYPES:
                self.convert_monitor(element)
            elif element.tag in _HEALTH_CHECKS:
                self.convert_health_check(element)
            elif element.tag == "userw":
                self.convert_user_space_monitor(element)
            elif element.tag in _OMITTED:
                record_omission(self.draft, element, *_OMITTED[element.tag])
            elif element.tag != COMBINATION:
                text = msg(
                    "Sundog has no monitor for {type}, so what it watched is not watched", type=quoted(element.tag)
                )
                record_omission(self.draft, element, text, _REPLACEMENTS.get(element.tag, _OWN_MONITOR))
        for element in self.monitors.values():
            if element.tag == COMBINATION:
                self.convert_combination(element)
        resource_names = {key: group.converted[key] for key, group in self.owners.items()}
        described = []
        for check in self.checks:
            if check.group is not None and not check.is_health_check:
                monitor_recovery.prevent_inheritance(check.job, check.group)
            described.append(DescribedCheck(check, monitor_comparison.compare_check(check, resource_names)))
        add_todos_for_interactions(described)
        add_todos_for_rules(described)
        monitor_comparison.note_general_differences(self.draft, self.checks)
        self.disable_extra_recovery()

    def disable_extra_recovery(self) -> None:
        """Keep Sundog's default checks from acting where CLUSTERPRO had no monitor, or before a monitor's retries end.

        A script without a PID monitor is a one-shot resource, whose check does not depend on its processes.
        """
        draft = self.draft
        for group in self.groups.values():
            for name, spec in draft.get((*group.path, "resources"), {}).items():
                is_script = load_type_or_defaults(spec["type"]).RUNS_COMMANDS
                if "watch" not in spec and not is_script and spec["type"] != PLACEHOLDER:
                    spec["watch"] = "off"
                    path = (*group.path, "resources", name)
                    text = msg(
                        "{group}.{name} had no monitor of its own, so its health check is off",
                        group=group.name,
                        name=name,
                    )
                    action = msg("remove 'watch' to have Sundog check and recover it")
                    draft.add_note(SAFETY, "health-checks", draft.origins[path], (*path, "watch"), text, action)
        for probe in ("processes", "root_disk"):
            key = ("protection", probe)
            if not draft.get(key):
                draft.set(key, {"action": "report"})
                text = msg(
                    "no user space monitor had the test of protection.{probe}, so a failure is only reported",
                    probe=probe,
                )
                draft.add_note(
                    SAFETY, "host-protection", draft.root, key, text, msg("remove the key to reset the host")
                )

    def record(self, element: Element, path: KeyPath, checks: list[KeyPath]) -> None:
        names = [f"{check[1]}.{check[3]}" if check[0] == "groups" else check[1] for check in checks]
        self.draft.record_name(element, path, "monitors", type=element.tag, **({"checks": names} if names else {}))

    def find_placement(self, element: Element) -> Placement:
        target, kind, name = element.child("target"), element.child("relation/type"), element.child("relation/name")
        owner = self.owners.get(target.text)
        if kind.text == "rsc" and name.text in self.owners:
            return Placement([self.owners[name.text]], name.text)
        if kind.text == "grp" and name.text in self.groups:
            group = self.groups[name.text]
            return Placement([group], target.text if owner is group else "")
        if owner is not None:
            return Placement([owner], target.text)
        action = monitor_recovery.read_final_action(MonitorJob(self.draft, element, (), ""))
        moves_all = monitor_recovery.takes_server_out(action) and not self.draft.is_single
        return Placement(list(self.groups.values()) if _is_for_all_groups(element) or moves_all else [])

    def account_for_placement(self, element: Element, placement: Placement, path: KeyPath) -> None:
        target, kind, name = element.child("target"), element.child("relation/type"), element.child("relation/name")
        timing = element.child("polling/timing")
        self.draft.read_switch(timing, False)
        owner = self.owners.get(target.text)
        for part in (target, timing, kind, name, element.child("relation/target")):
            part.mark_carried(path)
        if target.text and owner is None:
            target.mark_unsupported(
                msg("there is no such resource"), msg("check that the monitor is in the right group")
            )
        elif owner is not None and all(owner is not group for group in placement.groups):
            text = msg(
                "the monitor runs with one group and recovers another; in Sundog it runs with the one it recovers"
            )
            self.draft.add_todo("monitor-of-two-groups", target, path, text, msg("check that it can work on that node"))
        is_known = name.text in (self.owners if kind.text == "rsc" else self.groups) or _is_for_all_groups(element)
        if kind.text in ("rsc", "grp") and not is_known:
            text = msg("the recovery target does not exist, or has no resources")
            self.draft.add_todo(
                "unknown-target", name, path, text, msg("move the monitor to the group that it should recover")
            )
        if placement.groups and owner is None:
            if len(placement.groups) > 1:
                text = msg("each group has a copy, which runs only where the group is online, not on standby nodes")
            else:
                text = msg("it runs only where the group is online, not on standby nodes")
            element.mark_changed(path, text, msg("to be alerted about standbys too, add a host monitor"))
            if kind.text == monitor_recovery.LOCAL_SERVER:  # its final action also took a standby out
                self.draft.add_difference(element)
        servers = {server.text for server in element.all("polling/servers/name")}
        needed = {server for group in placement.groups for server in group.servers} or set(self.draft.nodes)
        if servers and not servers.issuperset(needed):
            text = msg("the monitor runs only on some servers, and Sundog runs it on all")
            action = msg("check that it can pass on every node")
            self.draft.add_todo("monitor-servers", element.child("polling/servers"), path, text, action)
        for server in element.all("polling/servers/name"):
            server.mark_changed(path, msg("a monitor runs on every node of its group"))

    def allocate_paths(self, element: Element, placement: Placement) -> list[KeyPath]:
        self.copies += len(placement.groups)
        if self.copies > MAX_COPIES:
            text = msg("the groups would have more than {max_copies} monitors", max_copies=MAX_COPIES)
            self.draft.add_fault("too-large", element, text, msg("let each monitor recover one group"))
        if not placement.groups or self.copies > MAX_COPIES:
            return [("monitors", self.host_names.allocate(element.key, "monitor"))]
        # CLUSTERPRO lets a monitor have the name of a resource.
        return [
            (*group.path, "monitors", group.names.allocate(_distinct_name(element.key, group), "monitor"))
            for group in placement.groups
        ]

    def convert_monitor(self, element: Element) -> None:
        kind = MONITOR_TYPES[element.tag]
        placement = self.find_placement(element)
        paths = self.paths[element.key] = self.allocate_paths(element, placement)
        job = MonitorJob(self.draft, element, paths[0], self.unique_names.allocate(element.key, "monitor"))
        job.set("type", kind.name)
        self.record(element, job.path, paths)
        kind.convert(job)
        if placement.resource:
            job.set("resource", placement.groups[0].converted[placement.resource])
        polling = monitor_timing.read_polling(job, kind.interval_s, kind.timeout_s, kind.retries)
        cycle_s = monitor_timing.convert_polling(job, polling) + monitor_timing.convert_start_wait(job, polling)
        self.account_for_placement(element, placement, job.path)
        convert_overrides(self.draft, element, job.path)
        for path in paths[1:]:
            self.draft.set(path, copy.deepcopy(self.draft.get(job.path)), element)
        groups: list[ImportedGroup | None] = [*placement.groups] or [None]
        for path, group in reversed(list(zip(paths, groups))):
            monitor_recovery.convert_recovery(job._replace(path=path), group, cycle_s)
        self.checks += [ImportedCheck(job._replace(path=path), group, polling) for path, group in zip(paths, groups)]

    def find_watched_resource(self, element: Element, resource_type: str) -> str:
        """Return the resource whose health check the monitor becomes, or "" if there is none."""
        candidates = [element.child(tag).text for tag in ("target", "parameters/object", "relation/name")]
        group = self.groups.get(element.child("relation/name").text)
        of_type = [key for key, member in group.members.items() if member.tag == resource_type] if group else []
        for key in (*candidates, *(of_type if len(of_type) == 1 else ())):
            if key in self.owners and self.owners[key].members[key].tag == resource_type:
                return key
        return ""

    def convert_health_check(self, element: Element) -> None:
        resource_type, interval_s, timeout_s, retries = _HEALTH_CHECKS[element.tag]
        draft, key = self.draft, self.find_watched_resource(element, resource_type)
        if not key:
            text = msg("it names no {resource_type} resource", resource_type=resource_type)
            record_omission(draft, element, text, _OWN_MONITOR)
            return
        group = self.owners[key]
        path = (*group.path, "resources", group.converted[key])
        if draft.get((*path, "type")) == PLACEHOLDER or draft.get((*path, "watch")):
            text = msg("its resource is not supported, or another monitor is already its health check")
            record_omission(draft, element, text, _OWN_MONITOR)
            return
        job = MonitorJob(draft, element, path, self.unique_names.allocate(element.key, "monitor"))
        self.record(element, (*path, "watch"), [path])
        self.account_for_placement(element, Placement([group], key), path)
        element.mark_changed(
            (*path, "watch"), msg("it is the health check of {group}.{resource}", group=group.name, resource=path[-1])
        )
        draft.get(path).pop("oneshot", None)
        polling = monitor_timing.read_polling(job, interval_s, timeout_s, retries)
        cycle_s = monitor_timing.convert_polling(job._replace(path=job.key("watch")), polling)
        element.child("firstmonwait").mark_changed(job.key("watch"), msg("a health check begins right after the start"))
        for tag in ("object", "devname", "type"):
            job.parameter(tag).mark_carried(path)
        monitor_recovery.convert_recovery(job, group, cycle_s)
        _account_for_link_test(job)
        convert_overrides(draft, element, path)
        self.checks.append(ImportedCheck(job, group, polling))
        is_for_others = _is_for_all_groups(element) and len(self.groups) > 1
        if is_for_others or any(other is not group for other in self.find_placement(element).groups):
            text = msg("a health check recovers only the group of its resource")
            draft.add_note(TODO, "monitor-of-two-groups", element, path, text, _OWN_MONITOR)

    def convert_user_space_monitor(self, element: Element) -> None:
        draft, path = self.draft, ("protection", "processes")
        job = MonitorJob(draft, element, path, "")
        if draft.get(path):
            record_omission(draft, element, msg("Sundog has only one such probe"), msg("check protection.processes"))
            return
        resets = all(job.parameter(tag).text.lower() != "none" for tag in ("method", "action"))
        job.set("action", "reset" if resets else "report")
        timeout = element.child("polling/timeout")
        timeout.mark_carried(job.key("within"))
        timeout_s = draft.read_number(timeout, 90)
        if draft.read_switch(job.parameter("usehb"), True):
            timeout_s = read_heartbeat_timeout_s(draft)
        within_s = min(max(timeout_s, 5), 3600)
        job.set("within", format_duration(within_s))
        if draft.read_switch(job.parameter("repwrite"), False):
            draft.set(("protection", "root_disk"), dict(draft.get(path)))
        before = MonitorBehaviour(tolerates_hang_s=timeout_s, actions=(RecoveryStage("reset-host"),) if resets else ())
        monitor_comparison.record_comparison(draft, element, path, before, before._replace(tolerates_hang_s=within_s))
        self.record(element, path, [])
        element.mark_changed(path, msg("Sundog resets a host that runs a group and can start no process for this long"))
        for part in ("target", "relation/type", "relation/name", "parameters/usehb"):
            element.child(part).mark_carried(path)
        for part in ("parameters/method", "parameters/action", "polling/interval"):
            text = msg("the failfast daemon does this")
            element.child(part).mark_changed(path, text, msg("for a hardware watchdog, set protection.watchdog"))
        for tag in ("repopen", "repwrite", "writesize", "mkthread"):
            job.parameter(tag).mark_changed(
                ("protection",), msg("Sundog always probes the root disk and new processes")
            )

    def convert_combination(self, element: Element) -> None:
        """A multi-target monitor fails when all its members do, or a given number of them.

        No published source confirms its parameter names.
        """
        draft, placement = self.draft, self.find_placement(element)
        references = [part for part in element.child("parameters").walk() if part.text in self.monitors]
        members = list(dict.fromkeys(part.text for part in references))
        paths = [self.paths.get(member, []) for member in members]
        if len(members) < 2 or len(placement.groups) > 1 or any(len(found) != 1 for found in paths):
            text = msg("a combination needs two or more members that are monitors of one group in Sundog")
            record_omission(draft, element, text, msg("add a monitor of type any: docs/reference/monitors.md"))
            return
        (path,) = self.allocate_paths(element, placement)
        job = MonitorJob(draft, element, path, self.unique_names.allocate(element.key, "monitor"))
        names = [self.add_member(member, found[0], path, placement) for member, found in zip(members, paths)]
        threshold = job.parameter("errornum", "threshold/error", "info/errnum")
        failures = min(draft.read_number(threshold, 0) or len(names), len(names))
        draft.set(path, {"type": "any", "of": names, "least": len(names) - failures + 1})
        if placement.resource:
            job.set("resource", placement.groups[0].converted[placement.resource])
        self.record(element, path, [path])
        for part in (*references, threshold):
            part.mark_carried(path)
        self.account_for_placement(element, placement, path)
        element.child("polling").mark_unsupported(msg("a combination follows the timing of its members"))
        group = placement.groups[0] if placement.groups else None
        monitor_recovery.convert_recovery(job, group, 0)
        self.checks.append(ImportedCheck(job, group, None))

    def add_member(self, key: str, member: KeyPath, combination: KeyPath, placement: Placement) -> str:
        """Return the name of a member next to its combination.

        A member starts no recovery of its own in Sundog. One that does, or that is elsewhere, is therefore copied.
        """
        spec = self.draft.get(member)
        recovery = spec.get("recovery", {})
        if member[:-1] == combination[:-1] and not any(recovery.values()):
            spec.pop("recovery", None)
            return member[-1]
        names = placement.groups[0].names if placement.groups else self.host_names
        name = names.allocate(member[-1], "monitor")
        check = {item: value for item, value in spec.items() if item not in ("recovery", "resource")}
        self.draft.set((*combination[:-1], name), check, self.monitors[key])
        return name


def _account_for_link_test(job: MonitorJob) -> None:
    switch = job.parameter("monmii")
    switch.mark_changed(job.key("watch"), msg("the health check always tests the link"))
    recovery = job.draft.get(job.key("recovery"))
    if job.draft.read_switch(switch, False) and (recovery["restarts"] or "final" in recovery):
        switch.mark_changed(job.key("watch"), msg("a lost link causes a failover, but no restart and no final action"))
        job.draft.add_difference(switch)


def _is_for_all_groups(monitor: Element) -> bool:
    kind, name = monitor.child("relation/type"), monitor.child("relation/name")
    return kind.text == "grp" and name.text in ("", monitor_recovery.ALL_GROUPS)


def _distinct_name(name: str, group: ImportedGroup) -> str:
    return f"{name}-check" if name in group.members else name
