"""The checks that every virtual cluster runs, and the hooks for those of simulator_invariants.py."""


class Invariants:
    checks_effects = False  # every random judge sets it

    def __init__(self, cluster):
        self.cluster = cluster
        self.waived = set()  # the rules that a scene breaks on purpose
        self.kept_off = set()  # by group and name: an operator has stopped these, and has not asked for their start

    def fail(self, rule, text):
        if rule not in self.waived:
            self.cluster.scheduler.fail(AssertionError(f"{rule}: {text}"))

    def check_resource_start(self, machine, unit, permit):
        """Check I1. A paused host whose deadline has passed is reset before it can write."""
        for other in self.cluster.machines:
            if other is not machine and unit.group in other.active_groups() and not other.failfast.has_expired:
                self.fail("I1", f"{unit.group} starts on {machine.name} while it is active on {other.name}")

    def forget_removed(self, labels):
        """A resource that is removed from the configuration and added again is a new one."""
        self.kept_off = {key for key in self.kept_off if ".".join(key) not in labels}

    def check_requested_stop(self, machine, unit):
        if (unit.group, unit.resource) in self.kept_off:
            self.fail("kept off", f"{unit.group}.{unit.resource} starts on {machine.name} after a requested stop")

    def check_effect(self, resource, effect):
        """Check, before a step of a start causes an effect, that no other host has an effect of that resource."""
        for machine in self.cluster.machines if self.checks_effects else ():
            for copy in machine.resources.values() if machine is not resource.machine else ():
                if copy.effects and self._is_rival(copy, resource):
                    self.fail(
                        "two hosts",
                        f"{resource.group}.{resource.name} gets its {effect} on {resource.machine.name}, "
                        f"while {machine.name} has its {' and '.join(sorted(copy.effects))}",
                    )

    def _is_rival(self, copy, resource):
        """As for I1, a host whose deadline has passed during a pause does not count."""
        has_expired = copy.machine.failfast.has_expired or resource.machine.failfast.has_expired
        return (copy.group, copy.name) == (resource.group, resource.name) and not has_expired

    def watch(self, machine):
        """Called before a new coordinator runs."""

    def watch_shutdown(self, machine):
        """Called when an orderly shutdown of the host begins."""

    def check_deadline(self, machine):
        """Called after failfast has served a request."""

    def check_device_read(self, device, block, blocks):
        """Called when the writer of `block` has read a quorum device."""
