"""SMF starts again by itself what has died in an online group: whose verdicts are old then, and the journal's line."""

from typing import Any, Callable

from sundog.config.model import Group
from sundog.daemon.groups.findings import needing
from sundog.incident.facts import finding_fields

SAID_EACH_S = 600.0


def concerned(group: Group, resource: str) -> set[str]:
    """The resource, what SMF stops and starts with it, and their monitors."""
    resources = needing(group, resource)
    return resources | {
        name for one in group.monitors if one.resource in resources for name in (one.name, *one.members)
    }


class StartsAgain:
    """`tell` writes the journal's line."""

    def __init__(self, clock: Callable[[], float], tell: Callable[..., Any]) -> None:
        self._clock = clock
        self._tell = tell
        self._said: dict[tuple[str, str], tuple[float, int]] = {}  # when last, and the starts since
        self._follow: dict[str, tuple[int, set[str]]] = {}  # by group: its run, and what starts in turn

    def begins(self, group: Group, run: int, resource: str) -> None:
        """What only follows a resource that it needs has not died itself, and gets no line."""
        of_run, follow = self._follow.get(group.name, (run, set()))
        follow = follow if of_run == run else set()
        self._follow[group.name] = run, (follow | needing(group, resource)) - {resource}
        if resource in follow:
            return
        key = (group.name, resource)
        now = self._clock()
        said_at, since = self._said.get(key, (float("-inf"), 0))
        if now < said_at + SAID_EACH_S:
            self._said[key] = said_at, since + 1
            return
        self._said[key] = now, 0
        often = f", {since + 1} times since this was last said" if since else ""
        said = f"SMF starts it again{often}"
        self._tell(
            "STARTED-AGAIN",
            "warning",
            f"{resource}: {said}",
            group=group.name,
            fields=finding_fields(said, resource=resource),
        )
