"""What users saw of one library in one scenario. Times are in seconds from the first trouble."""

from typing import NamedTuple

#: The time between two requests of a client.
POLL_S = 0.1


class Reset(NamedTuple):
    node: str
    at_s: float
    by: str


class Outage(NamedTuple):
    group: str
    at_s: float
    until_s: float
    node: str  # which had answered last


class Outcome(NamedTuple):
    resets: tuple[Reset, ...] = ()
    outages: tuple[Outage, ...] = ()
    lost_writes_s: tuple[tuple[str, float], ...] = ()  # each group that has lost any, with their span
    second_copies: tuple[str, ...] = ()  # each GROUP.RESOURCE that was active while its group started elsewhere
    error: str = ""  # why the scenario could not be played to its end, such as the crash of a coordinator
    trace: tuple[str, ...] = ()

    def measure_downtime_s(self, group: str) -> float:
        return sum(outage.until_s - outage.at_s for outage in self.outages if outage.group == group)

    def measure_lost_writes_s(self, group: str) -> float:
        return dict(self.lost_writes_s).get(group, 0.0)

    def describe(self) -> list[str]:
        if self.error:
            return self.error.splitlines()
        resets = ", ".join(f"{reset.node} at {reset.at_s:.0f} s by {reset.by}" for reset in self.resets)
        lines = [f"resets: {resets or 'none'}"]
        for group in sorted({outage.group for outage in self.outages}):
            spans = [f"{outage.at_s:.0f} to {outage.until_s:.0f} s" for outage in self.outages if outage.group == group]
            lines.append(f"{group} is down for {self.measure_downtime_s(group):.1f} s: {', '.join(spans)}")
        lines += [f"{group} loses the acknowledged writes of {span_s:.1f} s" for group, span_s in self.lost_writes_s]
        return lines + [f"{resource} has a second copy" for resource in self.second_copies]
