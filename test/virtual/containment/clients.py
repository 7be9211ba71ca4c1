"""A client of each application, which knows only the machines and counts the interruptions that it sees."""

from dataclasses import dataclass

from virtual.containment.layout import list_needed

#: Every start takes longer than this, so no interruption can fall between two requests.
POLL_S = 0.45


@dataclass
class Interruption:
    began_at: float
    ended_at: float | None = None

    def __str__(self):
        end = "the end" if self.ended_at is None else f"{self.ended_at:.0f}"
        return f"from {self.began_at:.0f} to {end}"


class Clients:
    """`is_defective(machine, application)` tells whether a running application leaves its requests unanswered."""

    def __init__(self, cluster, applications, is_defective):
        self._cluster = cluster
        self._is_defective = is_defective
        self.applications = applications
        self.interruptions = {str(one): [] for one in applications}
        self._needed = {}
        for application in applications:
            names = list_needed(applications, application)
            members = [one for one in applications if one.group == application.group and one.name in names]
            for machine in cluster.machines:
                resources = [machine.resource(application.group, name) for name in sorted(names)]
                self._needed[machine.name, str(application)] = resources, members

    def is_answering(self, machine, application):
        resources, members = self._needed[machine.name, str(application)]
        for resource in resources:  # this runs for every request, and is faster than `all`
            if not (resource.is_active and resource.has_started):
                return False
        return not any(self._is_defective(machine, one) for one in members)

    def is_served(self, application):
        return any(self.is_answering(machine, application) for machine in self._cluster.machines)

    def poll(self):
        """Send a request to each application now, and from then on."""
        now = self._cluster.scheduler.now
        for application in self.applications:
            seen = self.interruptions[str(application)]
            is_interrupted = bool(seen) and seen[-1].ended_at is None
            if is_interrupted and self.is_served(application):
                seen[-1].ended_at = now
            elif not is_interrupted and not self.is_served(application):
                seen.append(Interruption(now))
        self._cluster.scheduler.call_later(POLL_S, self.poll)
