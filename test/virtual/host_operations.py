"""What the coordinator asks of a virtual host. A test sets the attributes, or replaces a method."""

from sundog.core.group.readiness import ADOPTABLE, ERROR, LINK_DOWN, NOTICE, Finding
from sundog.daemon.groups.host_operations import HostOperations, LocalHostOperations
from sundog.kinds import MOVE, RESET
from sundog.resource._callers.activity_checks import has_activity_check
from sundog.resource.parts._zone.zone_edits import ZoneEdit
from sundog.solaris.host import Host
from virtual import threads
from virtual.accounts import VirtualAccounts
from virtual.fake_commands import aim_commands_at
from virtual.packages import VirtualPackages
from virtual.resource_types import find_type
from virtual.service_manager import VirtualServiceManager

_STORAGE_TYPES = ("filesystem", "nas", "zfs-replica", "zpool")


class InMemoryHost(HostOperations, VirtualServiceManager):
    def __init__(self, machine, hostid):
        super().__init__(machine)
        self.manager = self
        self._hostid = hostid
        self.power_off_begun = False
        self.accounts = VirtualAccounts()
        self.packages = VirtualPackages(machine)
        self.problems = {}  # by group: why its preflight fails, as a text or a list of findings
        self.network = {}  # by group: which datalink it lacks
        self.next_hops = []
        self.zone_edits = {}  # by zone: its configuration after a change with zonecfg
        self.pools_answer = threads.Event()  # preflights hang while it is clear
        self.pools_answer.set()

    def get_accounts(self):
        return self.accounts

    def hostid(self):
        return self._hostid

    def list_next_hops(self):
        return list(self.next_hops)

    def check_readiness(self, cluster, node, checks, reads_disks=True):
        if reads_disks:
            self.pools_answer.wait(30)
        planted = self.problems if reads_disks else self.network
        found = {one.group.name: planted.get(one.group.name, []) for one in checks if "preflight" in one.hooks}
        findings = {
            name: [Finding("prerequisite-missing", "", ERROR, each)] if isinstance(each, str) else list(each)
            for name, each in found.items()
        }
        for check in checks if not self.machine.has_link else ():
            for one in check.resources:
                if one.type == "floating-ip" and "preflight" in check.hooks:
                    findings[check.group.name].append(Finding(LINK_DOWN, one.name, ERROR, "interface net0 is failed"))
        for check in checks:
            for config in filter(has_activity_check, check.resources) if "activity" in check.hooks else ():
                activity = self.check_activity([(config, {})]).get(0)
                if activity and activity.adoptable:
                    finding = Finding(ADOPTABLE, config.name, NOTICE, activity.what, activity.remedy)
                    findings.setdefault(check.group.name, []).append(finding)
        return findings

    def list_links_down(self, resources):
        threads.sleep(0.02)
        return {key: [] if self.machine.has_link else ["net0"] for key in resources}

    def read_zone_edit(self, zone, discarded=""):
        if self.zone_edits.get(zone.params.zone) == discarded:
            del self.zone_edits[zone.params.zone]
        return ZoneEdit(self.zone_edits.get(zone.params.zone, ""))

    def cancel_checks(self):
        self.pools_answer.set()

    def _find_type(self, group, name):
        resource = self.machine.resource(group.name, name)
        resource.config = resource.config or group.find_resource(name)
        return find_type(resource)

    def _search_type(self, config):
        """Return the type of a configured or proposed resource, or None if the host has nothing of it."""
        cluster = self.machine.run.daemon.rollout.cluster
        if left := self.machine.find_leftover(config, cluster):
            left.config = config
            return find_type(left)
        groups = [group for group in cluster.groups.values() if config in group.resources]
        groups.sort(key=lambda group: group.find_resource(config.name) is not config)  # groups may have equal resources
        return self._find_type(groups[0], config.name) if groups else None

    def check_activity(self, questions):
        types = (self._search_type(config) for config, _ in questions)
        return {position: found and found.check_activity() for position, found in enumerate(types)}

    def run_probe(self, config):
        found = self._search_type(config)
        return found is not None and found.run_probe()

    def stop_directly(self, group, name):
        self._find_type(group, name).stop_group_resource(group)

    def adopt_marker(self, group, resource):
        self._find_type(group, resource.name).call_host("adopt_marker", group)

    def stop_after_boot(self, record, variables):
        operations = LocalHostOperations()
        operations.host = aim_commands_at(self.machine.resource(record.group, record.resource), Host())
        operations.manager = self
        operations.stop_after_boot(record, variables)

    def kill_unit(self, group, resource):
        self.kill_contract(resource.unit(group.name))

    def kill_other_processes(self, group, resource):
        self._find_type(group, resource.name).call_host("kill_other_processes", group)

    def can_kill_start(self, group, resource):
        return self._find_type(group, resource.name).call_host("can_kill_start", group, default=True)

    def list_unproven(self, group):
        return LocalHostOperations.list_unproven(self, group)

    def remove_marker(self, group, resource):
        LocalHostOperations.remove_marker(self, group, resource)

    def observe(self, group, resource, evidence):
        return self._find_type(group, resource.name).observe(group, evidence)

    def accept_stop(self, group, resource):
        self._find_type(group, resource.name).call_host("accept_stop", group)

    def find_lost_storage(self, group):
        """Storage is also lost while its health check is planted to report a fault of the host."""
        for config in group.resources:
            result = self.machine.check_results.get(f"{group.name}.{config.name}")
            if config.type in _STORAGE_TYPES and getattr(result, "action", "") in (MOVE, RESET):
                return result.text
        return self.lost(group)

    def holders(self, group, name):
        return list(self.machine.resource(group.name, name).holders)

    def end_holders(self, group, resource, report):
        holders = self.machine.resource(group.name, resource.name).holders
        while holders:
            report(holders.pop(0))

    def is_shutting_down(self):
        return self.machine.is_shutting_down

    def is_powering_off(self):
        return self.power_off_begun

    def has_panicked(self):
        return self.machine.has_crash_dump

    def get_update_host(self):
        return Host(self.packages.run)

    def shut_down(self, is_reboot):
        self.machine.shut_down(is_reboot)
