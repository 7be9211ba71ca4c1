"""A cluster whose applications can be given defects: causes that fail their next start, and that the checks find."""

import asyncio

from sundog.core.group.readiness import ERROR, WARNING, Finding
from virtual.client import Client
from virtual.cluster import run_cluster
from virtual.resources import ZoneWithoutFile
from virtual.shapes import DISK, Shape

#: In place of a node: the defect is on the group's storage, where only the owner sees it.
EVERYWHERE = "everywhere"
ZONES = ("mail", "shop", "wiki")
APPLICATIONS = {"hosting": ZONES, "db": ("server",)}
REPAIR = "repair it"
SHAPES = {"a pair": Shape(2, DISK), "three nodes": Shape(3)}
_GROUPS = """groups:
  hosting:
    nodes: [NODES]
    failback: {failback}
    resources:
      data: {{type: zpool, pool: tank}}
{zones}  db:
    nodes: [NODES]
    resources:
      data: {{type: zpool, pool: dbpool}}
      server: {{type: exec, start: /opt/db 0, stop: /opt/db stop, needs: [data]}}
"""
_ZONE = "      {name}: {{type: zone, zone: {name}, critical: false, needs: [data]}}\n"
_SETTLE_S = 90
#: The first also serves the command's own check of a file.
PATCHES = {
    "sundog.resource.zone.Params": ZoneWithoutFile,
    "sundog.resource.zone.prepare_update": lambda host, params: False,
}


def build_source(shape, failback):
    zones = "".join(_ZONE.format(name=name) for name in ZONES)
    return SHAPES[shape].build(_GROUPS.format(failback=failback, zones=zones), has_private_link=False)


def play(folder, scene, shape="a pair", failback="manual"):
    """Run `scene(estate)` once all applications serve on n1."""

    async def begin(cluster):
        estate = Estate(cluster)
        await estate.boot()
        await scene(estate)

    run_cluster(folder, build_source(shape, failback), begin, boots=False, patches=PATCHES)


class Estate:
    def __init__(self, cluster):
        self.cluster = cluster
        self.nodes = [machine.name for machine in cluster.machines]
        labels = [f"{group}.{name}" for group, names in APPLICATIONS.items() for name in names]
        self._client = Client(cluster, {label: [label] for label in labels})
        self.defects = set()  # each is a node or EVERYWHERE, a group and an application
        for machine in cluster.machines:
            self._teach_checks(machine)

    async def boot(self):
        self.cluster.boot()
        await self.repair_all()

    # ---- defects

    def plant(self, place, group, name):
        self.defects.add((place, group, name))
        self._fail_starts()

    def repair(self):
        self.defects.clear()
        self._fail_starts()

    def list_broken(self, node, group):
        """Return the applications that would not start on the node."""
        return {name for place, owner, name in self.defects if owner == group and place in (node, EVERYWHERE)}

    def _fail_starts(self):
        for machine in self.cluster.machines:
            for group, names in APPLICATIONS.items():
                for name in names:
                    is_broken = name in self.list_broken(machine.name, group)
                    machine.resource(group, name).start_error = "it has a defect" if is_broken else ""

    def _teach_checks(self, machine):
        check_without_defects = machine.smf.check_readiness

        def check_readiness(cluster, node, checks, reads_disks=True):
            found = check_without_defects(cluster, node, checks, reads_disks)
            for check in checks:
                found.setdefault(check.group.name, []).extend(self._find_defects(node, check))
            return found

        machine.smf.check_readiness = check_readiness

    def _find_defects(self, node, check):
        for place, group, name in sorted(self.defects):
            if group != check.group.name or all(config.name != name for config in check.resources):
                continue
            finding = Finding("file-missing", name, ERROR, f"{name} has a defect", REPAIR)
            if "preflight" in check.hooks and place == node:
                yield finding
            elif "check_start" in check.hooks and len(check.hooks) > 1 and place in (node, EVERYWHERE):
                scope = {"resource_start": "fails-here" if place == node else "fails-everywhere"}
                yield finding._replace(severity=WARNING, **scope if "resource_start" in Finding._fields else {})

    # ---- observations, which do not ask Sundog

    def find_owner(self, group):
        hosts = [machine.name for machine in self.cluster.machines if machine.resource(group, "data").is_active]
        return ",".join(hosts)

    def list_serving(self):
        return {tuple(label.split(".")) for label in self._client.list_served()}

    def count_stops(self):
        """Count the stops of the pools, and of the applications that serve."""
        names = [*((group, "data") for group in APPLICATIONS), *self.list_serving()]
        runs = (run for machine in self.cluster.machines for name in names for run in machine.resource(*name).runs)
        return sum(method == "stop" for method, _ in runs)

    # ---- the operator

    async def run(self, line):
        machine = next(machine for machine in self.cluster.machines if machine.is_member)
        return await self.cluster.operator.run(machine, line)

    async def patch(self, options=""):
        """Offer an update, and wait for the end of the run. Return the result of the command that has begun it."""
        for machine in self.cluster.machines:
            machine.smf.packages.offered += 1
        ran = await self.run(f"upgrade --os --no-wait {options}")
        if ran.status == 0 and "--dry-run" not in options:
            await asyncio.sleep(2)
            await self.cluster.until(lambda: self.find_patch_run().state != "running", 900)
            await asyncio.sleep(5)
        return ran

    def find_patch_run(self):
        running = [machine.run for machine in self.cluster.machines if machine.is_running]
        runs = [run.node.ledger.patch for run in running if hasattr(run, "node")]
        return max(filter(None, runs), key=lambda run: run.revision, default=None)

    async def crash(self, group, name):
        """End a zone, and wait until Sundog has tried to start it again. A failback may move it first."""
        copies = [machine.resource(group, name) for machine in self.cluster.machines]

        def count_starts():
            return sum(method == "start" for zone in copies for method, _ in zone.runs)

        starts = count_starts()
        self.cluster[self.find_owner(group)].resource(group, name).is_active = False
        await self.cluster.until(lambda: count_starts() > starts, _SETTLE_S)
        await asyncio.sleep(3)

    async def repair_all(self):
        """Remove all defects, and wait until every application serves."""
        cluster = self.cluster
        self.repair()
        for attempt in range(_SETTLE_S):
            is_whole = all(machine.is_member for machine in cluster.machines)
            if is_whole and self._client.is_all_served() and all(map(cluster.is_online, APPLICATIONS)):
                await asyncio.sleep(3)  # for the first health checks
                return
            if is_whole and attempt % 10 == 5:
                await self.run("group clear *")
            await asyncio.sleep(1)
        raise AssertionError(f"liveness: after the repair, only these serve: {sorted(self.list_serving())}")
