"""Random faults and operator commands. Each is a coroutine that lasts until the repair, or the end of the command."""

import asyncio
import itertools
import re

from sundog.monitord.health_state import BAD, UNKNOWN, ProbeResult
from sundog.units import STOPPED, UnitStatus
from virtual.chores import CHORES

_RESOURCES = (("web", "data"), ("web", "ip"), ("web", "app"), ("db", "server"))
_APPLICATIONS = _RESOURCES[2:]
_COMMANDS = """
group move {group} --node {node}
group move {group}
group offline {group}
group online {group}
group online {group}
group restart {group}
group clear {group}
group suspend {group} --for 20s --reason test
group resume {group}
resource restart {group}.{resource}
resource suspend {group}.{resource} --for 20s --reason test
node drain {node} --for 20s --reason test
node resume {node}
monitor freeze web.page --for 20s --reason test
timeouts stretch 2 --for 20s --reason test
rollback --yes
balance --yes
""".strip().splitlines()
_QUERIES = ("status", "explain {group}", "quorum status", "link list", "resource list", "timeline {group}", "log")


class Faults:
    """Every fault takes a machine that is on when it begins, and draws its parameters from `script`.

    Stored scripts contain the names of the faults and of their parameters.
    """

    changes = ("app", "server", "timeout", "cache")  # that `apply` makes
    stoppable = _RESOURCES[1:]
    extra_resource = "      cache: {type: exec, start: /opt/cache, stop: /opt/cache stop, needs: [server]}\n"

    def __init__(self, cluster, script):
        self.cluster = cluster
        self.script = script
        self.taken_offline = set()  # groups
        self.stopped = set()  # by group and name: resources whose stop may be recorded
        self._switching = set()  # likewise: an episode stops and starts these
        self.maintenance_until = 0.0  # when the last order with `--for` expires
        #: These must never reset a host.
        self.harmless = [self.command, self.command, self.command, self.query, self.apply, self.restart_monitord]
        self.harmless.append(self.stop_resource)
        self.of_resources = [self.end_processes, self.fail_check, self.fail_method, self.slow_method, self.svcadm]
        self.of_resources += [self.fail_starts, self.lose_backend]
        self.of_daemons = [self.kill, self.restart, self.stall, self.disable, self.reboot, self.disturb_smf]
        self.of_hardware = [self.cut_power, self.pause, self.partition, self.degrade, self.fail_device, self.set_clock]

    async def _last(self):
        """Wait for a time that may be shorter or longer than a lease."""
        await asyncio.sleep(self.script.duration((1, 5, 20)))

    # ---- operators

    async def run_command(self, machine, line):
        """Run a command, and remember the orders that excuse an outage."""
        words = line.split()
        ran = await self.cluster.operator.run(machine, line)
        if words[:2] == ["group", "offline"]:
            self.taken_offline.add(words[2])
        if "--for" in words:
            self.maintenance_until = self.cluster.scheduler.now + float(words[words.index("--for") + 1].rstrip("s"))
        return ran

    async def command(self, machine, forms=_COMMANDS):
        def draw_line(random):
            group, resource = random.choice(_RESOURCES)
            node = random.choice(self.cluster.machines).name
            return random.choice(forms).format(group=group, resource=resource, node=node)

        await self.run_command(machine, self.script.draw("command", draw_line))

    async def query(self, machine):
        await self.command(machine, _QUERIES)

    async def apply(self, machine):
        old = machine.run.node.cluster.source
        number = self.script.choice("number", range(1, 10**6))
        changes = {
            "app": re.sub(r"/opt/app \d+", f"/opt/app {number}", old),
            "server": re.sub(r"/opt/db \d+", f"/opt/db {number}", old),
            "timeout": re.sub(r"timeout: \d", f"timeout: {3 + number % 4}", old),
            "cache": old.replace(self.extra_resource, "") if self.extra_resource in old else old + self.extra_resource,
        }
        name = self.script.choice("change", self.changes)
        await self._apply(machine, f"{name}-{number}", changes[name])

    async def _apply(self, machine, name, source, *options):
        path = self.cluster.operator.write_config(name, source)
        await self.run_command(machine, " ".join([f"apply {path} --yes --json", *options]))

    async def do_chore(self, machine):
        name = self.script.choice("chore", list(CHORES))
        machine.note(f"the chore is {name}")
        with CHORES[name](machine):
            await self._last()

    async def svcadm(self, machine):
        groups = {unit.group: unit for unit in machine.smf.now if not unit.resource}
        if groups:
            unit = groups[self.script.choice("group", list(groups))]
            if machine.runs(unit.group):
                self.taken_offline.add(unit.group)
                machine.smf.stop([unit])
            else:
                machine.smf.start([unit])

    async def stop_resource(self, machine):
        """Stop one resource on request. Until its start is requested, it may start nowhere."""
        key = tuple(self.script.choice("resource", self.stoppable))
        uses_svcadm = self.script.choice("uses_svcadm", (False, False, True))
        seconds = self.script.duration((5, 30, 60))
        if key in self._switching:
            return
        self._switching.add(key)
        self.stopped.add(key)
        if uses_svcadm:
            has_stopped = await self._disable_resource(*key)
        else:
            has_stopped = (await self.run_command(machine, f"resource stop {'.'.join(key)} --yes")).status == 0
        if has_stopped:
            self.cluster.invariants.kept_off.add(key)
        await asyncio.sleep(seconds)
        if machine.is_on:
            await self.start_resource(machine, key, "")
        self._switching.remove(key)

    async def _disable_resource(self, group, name):
        """Return whether the cluster has recorded the command, which is lost with its coordinator."""
        for host in self.cluster.machines:
            for unit in host.smf.now if host.runs(group) else ():
                if (unit.group, unit.resource) == (group, name):
                    host.note(f"$ svcadm disable {group}.{name}")
                    host.smf.stop([unit])
                    await asyncio.sleep(5)
                    is_recorded = name in self.cluster.entry(host.name, group).stop_records
                    return is_recorded and host.smf.now.get(unit) == UnitStatus(STOPPED)
        return False

    async def start_resource(self, machine, key, option):
        self.cluster.invariants.kept_off.discard(key)
        await self.run_command(machine, f"resource start {'.'.join(key)} {option}")

    # ---- resources

    def _choose_resource(self, machine):
        """Return a resource and a machine, which is usually its owner."""
        group, name = self.script.choice("resource", _RESOURCES)
        owners = [one.name for one in self.cluster.machines if one.runs(group)]
        machine = self.cluster[self.script.choice("host", [machine.name, *owners, *owners])]
        machine.note(f"the fault concerns {group}.{name}")
        return machine, group, name

    async def end_processes(self, machine):
        self._crash(*self.script.choice("resource", _APPLICATIONS))

    def _crash(self, group, name):
        for one in self.cluster.machines:
            if one.runs(group):
                one.smf.end_processes(group, name)

    async def fail_check(self, machine):
        machine, group, name = self._choose_resource(machine)
        check = "web.page" if name == "app" else f"{group}.{name}"
        machine.check_results[check] = ProbeResult(self.script.choice("result", (BAD, BAD, UNKNOWN)), "injected")
        await asyncio.sleep(self.script.uniform("seconds", 5, 30))
        machine.check_results.pop(check, None)

    async def fail_starts(self, machine):
        """Crash an application that cannot start anywhere for a while."""
        group, name = self.script.choice("resource", _APPLICATIONS)
        self._crash(group, name)
        await self._fail_starts_during(group, name, asyncio.sleep(self._draw_trouble_s()))

    async def lose_backend(self, machine):
        """Take away what an application needs in order to answer and to start."""
        group, name = self.script.choice("resource", _APPLICATIONS)
        await self._fail_starts_during(group, name, self._fail_requests(group, self._draw_trouble_s()))

    async def lose_name_service(self, machine):
        """One host does not know the database's user. A running server continues, but cannot be checked."""
        error = "there is no user db on this host"
        machine.smf.problems["db"] = error
        machine.resource("db", "server").start_error = error
        machine.check_results["db.server"] = ProbeResult(UNKNOWN, error)
        await self._last()
        machine.smf.problems.pop("db", None)
        machine.resource("db", "server").start_error = ""
        machine.check_results.pop("db.server", None)

    def _draw_trouble_s(self):
        return self.script.duration((5, 30, 90))

    async def _fail_starts_during(self, group, name, trouble):
        for one in self.cluster.machines:
            one.resource(group, name).start_error = "injected"
        await trouble
        for one in self.cluster.machines:
            one.resource(group, name).start_error = ""

    async def _fail_requests(self, group, seconds):
        check = "web.page" if group == "web" else "db.server"
        for one in self.cluster.machines:
            one.check_results[check] = ProbeResult(BAD, "injected")
        await asyncio.sleep(seconds)
        for one in self.cluster.machines:
            one.check_results.pop(check, None)

    async def fail_method(self, machine):
        field = self.script.choice("field", ("start_error", "stop_error"))
        await self._change_method(machine, field, "injected", "")

    async def slow_method(self, machine):
        field = self.script.choice("field", ("start_s", "stop_s"))
        await self._change_method(machine, field, self.script.uniform("method_s", 0, 8), 0.1)

    async def _change_method(self, machine, field, value, normal):
        machine, group, name = self._choose_resource(machine)
        setattr(machine.resource(group, name), field, value)
        await self._exercise_method(machine, group)
        setattr(machine.resource(group, name), field, normal)

    async def _exercise_method(self, machine, group):
        await asyncio.sleep(self.script.uniform("seconds", 5, 30))

    # ---- daemons

    async def restart_monitord(self, machine):
        machine.monitord.kill()
        await self._last()
        if machine.is_on and not machine.monitord.is_alive:
            machine.start_monitord()

    async def disturb_smf(self, machine):
        machine.smf.failure_rate = self.script.choice("failure_rate", (0.0, 0.3, 1.0))
        machine.smf.definition_s = self.script.uniform("definition_s", 0, 6)
        await self._last()
        machine.smf.failure_rate = 0.0
        machine.smf.definition_s = 0.0

    async def kill(self, machine):
        machine.kill()

    async def restart(self, machine):
        machine.terminate()

    async def stall(self, machine):
        process = machine.coordinator
        process.stop()
        await self._last()
        process.resume()

    async def disable(self, machine):
        machine.disable()
        await self._last()
        if machine.is_on and not machine.is_shutting_down:
            machine.enable()

    async def reboot(self, machine):
        if not machine.is_shutting_down:
            machine.shut_down(is_reboot=True)

    # ---- hardware

    async def cut_power(self, machine):
        machine.power_off()
        await self._last()
        machine.power_on()

    async def pause(self, machine):
        machine.pause()
        await self._last()
        machine.resume()

    async def partition(self, machine):
        def draw_sides(random):
            names = [*self.cluster.config.nodes, *self.cluster.devices]
            random.shuffle(names)
            size = random.randrange(1, len(names))
            return names[:size], names[size:]

        first, second = self.script.draw("sides", draw_sides)
        if self.script.chance("is_one_path", 0.25):
            self.cluster.network.cut(*[*first, *second][:2])
        else:
            self.cluster.partition(first, second, link=self.script.choice("link", (None, None, "private")))
        await self._last()
        self.cluster.heal()

    async def break_paths(self, machine):
        """Cut some paths between nodes, or make them lossy, each in one direction. Frames must then be forwarded."""
        paths = list(itertools.permutations(self.cluster.config.nodes, 2))
        broken = self.script.draw("paths", lambda random: random.sample(paths, random.randint(1, len(paths) // 2)))
        loss = self.script.choice("loss", (None, None, 0.8))
        for sender, receiver in broken:
            if loss is None:
                self.cluster.network.cut(sender, receiver)
            else:
                self.cluster.network.path_loss[sender, receiver] = loss
        await asyncio.sleep(self.script.duration((5, 20, 40)))
        self.cluster.heal()
        self.cluster.network.path_loss.clear()

    async def degrade(self, machine):
        network = self.cluster.network
        network.loss = self.script.uniform("loss", 0, 0.5)
        network.duplication = 0.1
        network.jitter_s = self.script.uniform("jitter_s", 0, 0.3)
        await self._last()
        network.restore_quality()

    async def fail_device(self, machine):
        machine.fence_device_answers = False
        for device in self.cluster.devices.values():
            device.error = self.script.choice("error", ("", "I/O error"))
            device.delay_s = self.script.uniform("delay_s", 0, 3)
        await self._last()
        machine.fence_device_answers = True
        for device in self.cluster.devices.values():
            device.repair()

    async def set_clock(self, machine):
        seconds = self.script.uniform("step_s", -60, 60)
        machine.clock.step(seconds)
        await self._last()
        machine.clock.step(-seconds)
