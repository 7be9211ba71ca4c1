"""Loss of a site: an operator forces quorum on the survivors, and the lost hosts and quorum devices return later."""

from collections.abc import Sequence

from simulation.faults.fault_mixin import FaultKind, FaultMixin
from simulation.faults.wan_faults import cut_wan
from simulation.hardware.machine import Machine

_POLL_S = 0.5
_TIMEOUT_S = 30.0


class SiteFaults(FaultMixin):
    """The site faults of `Storm`."""

    _forcing = False

    def site_kinds(self) -> list[FaultKind]:
        return [("site lost", 1, self.site_lost)]

    def site_lost(self) -> bool:
        """Lose a site. Half of the time the survivors are cut off first, so that the lost side has its own history."""
        members = sorted(self.world.members)
        if self._forcing or len(members) < 2:
            return False
        self._forcing = self.world.invariants.generations.is_supervised = True
        survivors = self.random.sample(members, self.random.randint(1, (len(members) + 1) // 2))
        lost = [machine for key, machine in self.world.machines.items() if key not in survivors]
        devices = [name for name in sorted(self.world.partitions) if self.random.random() < 0.7]
        cluster = self.world.cluster
        if cluster.sites:
            site = cluster.nodes[survivors[0]].site
            survivors = list(cluster.sites[site])
            lost = [machine for key, machine in self.world.machines.items() if key not in survivors]
            devices = [name for name, place in cluster.device_sites.items() if place != site]
        cut_for_s = self.random.choice((0.0, 2 * self.random_duration()))
        ways = (
            {
                (link, *pair)
                for link in self.world.wire.qualities
                for key in survivors
                for other in lost
                for pair in ((key, other.key), (other.key, key))
            }
            - self.world.wire.cuts
            if cut_for_s
            else set()
        )
        self.world.wire.cuts |= ways

        def lose() -> None:
            self.world.wire.cuts -= ways
            self._force(survivors, lost, devices, self.world.now + _TIMEOUT_S)

        self._cut_from(devices, survivors)
        self.later(cut_for_s, lose)
        return True

    def _cut_from(self, devices: Sequence[str], survivors: Sequence[str]) -> None:
        for name in devices:
            self.world.partitions[name].unreachable.update(survivors)
        if self.world.pings is not None:
            self.world.pings.unreached.update(survivors)

    def _force(self, survivors: Sequence[str], lost: Sequence[Machine], devices: Sequence[str], until: float) -> None:
        """Force quorum once every host that the command lists as lost is off, retrying until `until`."""
        world = self.world
        generations = self.world.invariants.generations
        for machine in lost:
            machine.power_off("its site is lost")
        # A file that was edited by hand would become the active configuration, and `restore_timeout` cannot undo that.
        unedited = [key for key in survivors if world.machines[key].timeout_s is None]
        at = next((key for key in unedited if world.is_up(key) and world.machines[key].is_idle), None)
        powered = [machine for machine in world.machines.values() if machine.power]
        done = at is not None and generations.reachable_machines(at) == powered and generations.force(at) is None
        if not done and world.now < until:
            self.later(_POLL_S, lambda: self._force(survivors, lost, devices, until))
            return
        self._forcing = False
        together_s = self.random.choice((0.0, 3.0, 10.0, 30.0)) + self.random_duration()
        if world.cluster.sites and self.random.random() < 0.7:
            # The WAN returns last, or while the hosts boot.
            repair = cut_wan(world, world.cluster.nodes[survivors[0]].site)
            self.later(together_s + self.random.uniform(0.0, 20.0), repair)
        for machine in lost:
            self.later(together_s if self.random.random() < 0.7 else 3 * self.random_duration(), machine.power_on)
        self.later(
            self.random.choice((together_s, 3 * self.random_duration())), lambda: self._reconnect(devices, survivors)
        )

    def _reconnect(self, devices: Sequence[str], survivors: Sequence[str]) -> None:
        for name in devices:
            self.world.partitions[name].unreachable.difference_update(survivors)
        if self.world.pings is not None:
            self.world.pings.unreached.difference_update(survivors)
