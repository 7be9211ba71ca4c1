"""The client by which the judges measure service. It knows the machines, and none of Sundog's reports."""

import math
from dataclasses import dataclass, field


@dataclass
class Interruption:
    """A period of true time in which a service did not answer."""

    service: str
    began_at: float
    node: str  # the node that answered last
    ended_at: float = field(default=math.inf, kw_only=True)

    @property
    def seconds(self):
        return self.ended_at - self.began_at

    def measure_s(self, now):
        """Return its length so far."""
        return min(self.ended_at, now) - self.began_at

    def __str__(self):
        return f"{self.seconds:.2f} s from {self.began_at:.2f}"


class Client:
    """Sends a request to each service every `poll_s`, once `poll` has been called.

    `needs` has the resources of each service, as GROUP.NAME. A machine answers if they are all up, unless it is paused
    or `is_sound(machine, service)` is false.
    """

    def __init__(self, cluster, needs, poll_s=None, is_sound=lambda machine, service: True):
        self.cluster = cluster
        self.poll_s = poll_s
        self.hosts = dict.fromkeys(needs, "")  # by service: the node that answered last
        self.interruptions = {service: [] for service in needs}
        self.current = {}  # by service: the interruption that has not ended
        self.unwanted = set()  # the services whose silence is no interruption
        self._needs = {service: [tuple(label.split(".")) for label in labels] for service, labels in needs.items()}
        self._is_sound = is_sound

    def is_answering(self, machine, service):
        for key in self._needs[service]:  # this runs for every request, and is faster than `all`
            if not machine.is_up(*key):
                return False
        return not machine.is_paused and self._is_sound(machine, service)

    def find_server(self, service):
        """Return the node that would answer now, or ""."""
        for machine in self.cluster.machines:
            if self.is_answering(machine, service):
                return machine.name
        return ""

    def list_served(self):
        return [service for service in self._needs if self.find_server(service)]

    def is_all_served(self):
        return all(map(self.find_server, self._needs))

    def poll(self):
        """Send the requests now, and from then on."""
        self._send_requests(self.cluster.scheduler.now)
        self.cluster.scheduler.call_later(self.poll_s, self.poll)

    def _send_requests(self, now):
        for service in self._needs:
            self._request(service, now)

    def _request(self, service, now):
        """Return the node that has answered, or ""."""
        host = self.find_server(service)
        if host:
            self.hosts[service] = host
        is_down = not host and service not in self.unwanted
        if is_down and service not in self.current:
            self._begin_interruption(Interruption(service, now, self.hosts[service]))
        elif not is_down and service in self.current:
            self.current.pop(service).ended_at = now
        return host

    def _begin_interruption(self, interruption):
        self.current[interruption.service] = interruption
        self.interruptions[interruption.service].append(interruption)
