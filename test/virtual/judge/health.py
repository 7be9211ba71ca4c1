"""The first rule: no node reports health between a confirmed failure and the client's next answer."""

import asyncio

_POLL_S = 0.4
#: A check's result reaches the coordinator of its node within this time.
_LOCAL_DELAY_S = 0.1
#: A node sends its news within a second, and the leader forwards it to the other nodes.
_REPORT_DELAY_S = 1.2


class HealthWatch:
    """`timeout_s` is the time after which the silence of a node confirms its failure."""

    def __init__(self, client, timeout_s):
        self._client = client
        self._timeout_s = timeout_s
        self._scheduler = client.cluster.scheduler
        self.violations = {}  # by group: the first

    async def watch(self, machine):
        while True:
            await asyncio.sleep(_POLL_S)
            outages = [one for one in self._client.current.values() if self._can_know(machine.name, one)]
            if not outages:
                continue
            try:
                status = await machine.status()
            except (AssertionError, OSError, ValueError, KeyError, asyncio.TimeoutError):
                continue  # the coordinator does not answer, so it reports no health
            for outage in outages:
                self._judge(machine.name, status, outage)

    def _judge(self, node, status, outage):
        group = status["groups"][outage.group]
        if any(one.is_answering for one in self._client.applications[outage.group].values()):
            return
        if outage.ended_at < self._scheduler.now or not self._can_know(node, outage):
            return
        if group["serving"] or (status["health"] == "ok" and group["wanted"] != "offline"):
            said = f"{status['health']}, and serving is {group['serving']}"
            text = f"health: {outage.group} is down at {self._scheduler.now:.2f}, but {node} says {said}"
            self.violations.setdefault(outage.group, text)

    def _can_know(self, node, outage):
        """Return whether the failure is confirmed, and the news has had the time to reach the node."""
        client = self._client
        now = self._scheduler.now
        if client.absent[node].seconds_within(now - _REPORT_DELAY_S, now):
            return False  # it has yet to read what was sent to it
        silence_s = self._timeout_s + _REPORT_DELAY_S
        is_owner_lost = client.absent[outage.node].seconds_within(outage.began_at, now) > silence_s
        if is_owner_lost and not any(one.is_started for one in client.applications[outage.group].values()):
            return True
        if now < outage.confirmed_at:
            return False
        if node == outage.confirmed_on:
            return now > outage.confirmed_at + _LOCAL_DELAY_S
        since = outage.confirmed_at
        obstacles = [*client.absent.values(), *client.cut_off.values()]
        is_hindered = any(one.seconds_within(since - _REPORT_DELAY_S, since + _REPORT_DELAY_S) for one in obstacles)
        return now > since + (silence_s if is_hindered else _REPORT_DELAY_S)
