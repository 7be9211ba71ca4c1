"""Decides when a health problem is sent, and when its end is sent. The problems themselves come from the status."""

import math
import os
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from sundog.alert import DEGRADED, problem_key
from sundog.alertd._flapping_nodes import FLAPS_WITHIN_S, FlappingNodes
from sundog.alertd._problem_evidence import ProblemEvidence, add_reporters, is_found_by_owner
from sundog.alertd.group_states import GroupStates
from sundog.alertd.incident_tracker import OUTAGE_DELAY_S
from sundog.alertd.messages import DueMessage, digest, problem_message
from sundog.alertd.recorded_downtime import RecordedDowntime
from sundog.alertd.state_files import parse_rows, read_object, write_object
from sundog.config.model import Cluster
from sundog.incident._present_causes import RootCauses, list_site_groups
from sundog.incident.model import OFF, SERVES, Incident
from sundog.incident.outcome_sentences import join_names
from sundog.incident.render import AWAY, HOST_LOST

FILE = "problems"
OPEN = "open"
RESOLVED = "resolved"
#: The delay for a problem that has no `alert_after_s`.
AFTER_S = 60.0
#: A problem that an incident should report is sent if no incident has reported it after this long. For an
#: outage, the delay is OUTAGE_DELAY_S.
UNREPORTED_S = 90.0
#: The end is sent when the problem has been gone for this long. The delay doubles each time that the problem returns
#: within FLAPS_WITHIN_S, so that a flapping link stays one open alert.
GONE_S = 15.0
LONGEST_GONE_S = 600.0
#: These are only risks, so their end is not urgent. One that has returned must be gone for _RISK_GONE_S, which limits
#: it to four messages an hour.
_RISKS = ("no-standby", "standby-not-ready", "next-start-at-risk", "pool-filling")
_RISK_GONE_S = FLAPS_WITHIN_S / 2
#: The first rise of a problem's `count` is sent at once. The pause before the next doubles, up to the longest.
REPEAT_S = 60.0
LONGEST_REPEAT_S = 3600.0
#: Planned work that has no end is sent after this long, because it may have been forgotten.
_FORGOTTEN_S = 86400.0
#: Further problems of one code are sent as one message.
MAX_PER_CODE = 10
#: Other messages report these: "check-warning" is sent as a warning, which `when: [warning]` selects, and
#: "failure-recorded" as the incident of the failure.
_NEVER_SENT = ("check-warning", "failure-recorded")
#: A node with one of these cannot report its own incidents.
_SILENCING = ("alertd-down", "history-failed")
#: A problem has not ended if another of its subject, with one of these codes, has taken its place.
_SUCCESSORS = {
    "check-failed": ("check-unknown",),
    "check-unknown": ("check-failed",),
    "fence-device-failed": ("fence-device-untested",),
    "fence-device-untested": ("fence-device-failed",),
    "link-loses-data": ("link-lost",),
    "network-impaired": ("network-lost",),
    "network-lost": ("network-impaired",),
    "replica-behind": ("replica-unknown",),
    "standby-not-ready": ("no-standby",),
    "state-disk-low": ("state-disk-full",),
    "vote-unreachable": ("vote-lost",),
}
NO_QUORUM = "no-quorum"
#: An alert whose `when` has all these kinds hears of every root cause.
_CAUSE_KINDS = frozenset((AWAY, HOST_LOST, DEGRADED))

Problem = Mapping[str, Any]


class OpenProblem(NamedTuple):
    problem: Problem
    summarised: bool  # only alerts with `groups` got a separate message
    follow_ups: int = 0  # the messages about further occurrences


class ProblemTracker:
    def __init__(self, folder: str, flapping: FlappingNodes | None = None) -> None:
        self._flapping = flapping or FlappingNodes()
        self._leaderless_at = float("-inf")  # when this node last had no leader
        self.is_over: dict[str, bool] = {}  # True if an open problem is gone, False if one is not reported yet
        self._path = os.path.join(folder, FILE)
        self._opened = parse_rows(read_object(self._path), _parse)
        self._saved = dict(self._opened)
        self._evidence = ProblemEvidence()
        self._present: set[str] = set()
        self._gone_since: dict[str, float] = {}
        self._suppressed_at: dict[str, float] = {}  # when it was last planned, or left to an incident
        self._folded_at: dict[str, float] = {}  # when it was last left to the message about its cause
        self._flaps: dict[str, tuple[int, float]] = {}  # how often it has ended recently, and when it last did
        self._repeat_at: dict[str, float] = {}  # the earliest time for its next follow-up
        # This is not saved, because another node may announce a recovery while this one is off.
        self._reported: dict[str, set[str]] = {}  # for each open problem, the groups that were reported as down

    def record_recoveries(self, groups: Sequence[str]) -> None:
        """Record that a message has announced the recovery of these groups, so that their next outage is news."""
        for reported in self._reported.values():
            reported.difference_update(groups)

    def due(
        self,
        cluster: Cluster,
        status: Mapping[str, Any],
        unresolved: Sequence[Incident],
        now: float,
        wall: float,
        recorded: RecordedDowntime | None = None,
        advised: Collection[str] = (),
    ) -> list[DueMessage]:
        """Return the messages that are due. `advised` has the root causes whose next step an incident reports.

        Without a leader, the list of problems is incomplete, so only the loss of quorum is sent. The problems of
        another manager are sent regardless.
        """
        if "problems" not in status:
            self._gone_since.clear()
            return []
        # The problem of a lost quorum keeps one alert open for a flapping node, which its incidents cannot.
        unresolved = [
            incident for incident in unresolved if not (incident.leaderless and incident.id in self._flapping.flaps)
        ]
        view = _StatusView(status, unresolved, advised, list(self._flapping.list_problems(now)))
        if not status["leader"] and "manager" not in status:
            self._leaderless_at = now
        self._evidence.follow(status, now)
        present = {problem_key(problem): problem for problem in self._keep_first_owners(view.problems)}
        self._suppressed_at = {
            key: now if view.is_suppressed(current) else self._suppressed_at.get(key, float("-inf"))
            for key, current in present.items()
        }
        self._folded_at = {
            key: now if _is_folded(current) else self._folded_at.get(key, float("-inf"))
            for key, current in present.items()
        }
        self._folded_at.update(dict.fromkeys(view.explained_losses, now))
        lasting = {
            key: current
            for key, current in present.items()
            if _has_lasted(current, min(now - self._find_excused_at(key, current), view.find_uptime_s(current)))
        }
        for key in lasting.keys() & self._opened.keys():
            if _is_folded(self._opened[key].problem) and not _is_folded(lasting[key]):
                del self._opened[key]  # it has outlasted its cause, so it is news
        due = list(self._open(cluster, [current for key, current in lasting.items() if key not in self._opened]))
        due += self._follow_up(cluster, present, now)
        for summary in _summaries(cluster, self._opened):
            key = problem_key(summary)
            present[key] = lasting[key] = summary
            if key not in self._opened:
                due.append(self._report(cluster, OpenProblem(summary, False)))
        for key, problem in lasting.items():
            if not _find_down_groups(problem) <= self._reported.get(key, set()):
                due.append(self._report_again(cluster, problem))
        self._present = set(present)
        self._gone_since = {
            key: self._gone_since.get(key, now)
            for key, opened in self._opened.items()
            if key not in present
            and view.shows_end_of({**opened.problem, "node": self._evidence.find_node(opened.problem)})
            and self._evidence.has_looked_for(opened.problem, now)
        }
        due += self._resolve(cluster, now, wall, recorded)
        returned = (
            key for key, current in present.items() if key not in self._opened and not view.is_suppressed(current)
        )
        self.is_over = {**dict.fromkeys(returned, False), **dict.fromkeys(self._gone_since, True)}
        return due

    def _keep_first_owners(self, problems: Sequence[Problem]) -> Iterator[Problem]:
        """Give a problem that has moved with its group the node of its open alert, which is a part of the key."""
        alerted = (opened.problem for opened in self._opened.values())
        nodes = {(old["code"], old["subject"]["name"]): old["node"] for old in alerted if is_found_by_owner(old)}
        for problem in problems:
            node = nodes.get((problem["code"], problem["subject"]["name"]))
            is_moved = node is not None and is_found_by_owner(problem)
            yield {**problem, "node": node} if is_moved else problem

    def _find_excused_at(self, key: str, problem: Problem) -> float:
        """Return the time from which the problem's delay counts.

        A consequence needs time to follow its cause's end, and a node that has rejoined to learn what has ended.
        """
        times = [self._suppressed_at[key]]
        if not _is_folded(problem):
            times.append(self._folded_at[key])
        if problem["severity"] != "critical" and "leaderless" not in problem:
            times.append(self._leaderless_at)
        return max(times)

    @property
    def ending(self) -> dict[str, str]:
        """The state of each problem that is gone, but whose end is not due yet."""
        return dict.fromkeys(self._gone_since, RESOLVED)

    def _open(self, cluster: Cluster, problems: Sequence[Problem]) -> Iterator[DueMessage]:
        counts = Counter((opened.problem["code"], _is_folded(opened.problem)) for opened in self._opened.values())
        for problem in problems:
            kind = problem["code"], _is_folded(problem)
            counts[kind] += 1
            yield self._report(cluster, OpenProblem(problem, counts[kind] > MAX_PER_CODE))

    def _report(self, cluster: Cluster, opened: OpenProblem) -> DueMessage:
        key = problem_key(opened.problem)
        self._opened[key] = opened
        self._reported.setdefault(key, set()).update(_find_down_groups(opened.problem))
        return _describe_open(cluster, opened)

    def list_open(self, cluster: Cluster) -> list[DueMessage]:
        """Return the last message about each reported problem that is still in the status."""
        return [_describe_open(cluster, opened) for key, opened in self._opened.items() if key in self._present]

    def _report_again(self, cluster: Cluster, problem: Problem) -> DueMessage:
        opened = self._opened[problem_key(problem)]
        # `since` is a part of the ID that all messages about the problem share.
        problem = {**problem, "since": opened.problem["since"]}
        return self._report(cluster, OpenProblem(problem, opened.summarised, opened.follow_ups + 1))

    def _follow_up(self, cluster: Cluster, present: Mapping[str, Problem], now: float) -> Iterator[DueMessage]:
        """Yield a message for each open problem that has occurred again."""
        self._repeat_at = {key: at for key, at in self._repeat_at.items() if key in self._opened and now < at}
        for key, opened in list(self._opened.items()):
            problem = present.get(key, {})
            if "count" not in problem:
                continue
            if problem["code"] == "replica-kept-data":  # Neither a discard nor a reboot of its node is news.
                count = min(problem["count"], opened.problem.get("count", problem["count"]))
                opened = self._opened[key] = opened._replace(problem={**opened.problem, "count": count})
            elif key in self._gone_since:  # It was cleared, and its count has begun anew.
                opened = self._opened[key] = opened._replace(problem={**opened.problem, "count": 0})
            if problem["count"] == opened.problem.get("count", problem["count"]) or key in self._repeat_at:
                continue
            self._repeat_at[key] = now + min(REPEAT_S * 2 ** min(opened.follow_ups, 10), LONGEST_REPEAT_S)
            yield self._report_again(cluster, problem)

    def _resolve(
        self, cluster: Cluster, now: float, wall: float, recorded: RecordedDowntime | None
    ) -> Iterator[DueMessage]:
        self._flaps = {key: flaps for key, flaps in self._flaps.items() if now - flaps[1] < FLAPS_WITHIN_S}
        for key, since in list(self._gone_since.items()):
            count = self._flaps.get(key, (0, now))[0]
            is_recurring_risk = count > 0 and self._opened[key].problem["code"] in _RISKS
            if now - since >= (_RISK_GONE_S if is_recurring_risk else min(GONE_S * 2**count, LONGEST_GONE_S)):
                opened = self._opened.pop(key)
                del self._gone_since[key]
                self._reported.pop(key, None)
                self._flaps[key] = min(count + 1, 10), now
                downtime = recorded.of_problem(opened.problem) if recorded else None
                message = problem_message(
                    cluster.name, opened.problem, wall - (now - since), opened.follow_ups, downtime
                )
                yield DueMessage(message, RESOLVED, only=_audience(cluster, opened))

    def save(self) -> None:
        if self._opened != self._saved and write_object(self._path, self._opened):
            self._saved = dict(self._opened)


class _StatusView:
    """One status, with the incidents that this node knows to be unresolved."""

    def __init__(
        self,
        status: Mapping[str, Any],
        unresolved: Sequence[Incident],
        advised: Collection[str],
        flapping: Sequence[Problem],
    ) -> None:
        problems = RootCauses(status).list_problems()
        self._advised = advised
        self._drained_without_end = {
            row["scope"]["node"] for row in status.get("maintenance") or () if "scope" in row and not row["until"]
        }
        self._sites = {name: node.get("site") for name, node in status["nodes"].items()}
        self._me = status["node"]
        self._groups = GroupStates(status)
        sent = {problem["id"] for problem in problems if "id" in problem and problem["code"] not in _NEVER_SENT}
        self.problems = [*(_prepare(problem, problem.get("caused_by") in sent) for problem in problems), *flapping]
        self._is_flapping = any(problem["node"] == self._me and problem["code"] == "node-down" for problem in flapping)
        # After a forced quorum, such a loss outlasts its cause for the time of the election.
        self.explained_losses = [
            problem["id"] for problem in problems if problem["code"] == NO_QUORUM and problem.get("caused_by")
        ]
        if not status["leader"] and "manager" not in status:
            owners = self._groups.list_last_owners()
            by_key = {problem_key(problem): problem for problem in problems}
            losses = [
                by_key.get(problem.get("caused_by") or "", problem)
                for problem in problems
                if problem["code"] == NO_QUORUM
            ]
            self.problems = [_add_groups(problem, self._me, owners) for problem in losses]
        self._up = {name for name, node in status["nodes"].items() if node["state"] == "up"}
        self._uptimes_s: dict[str, float] = {name: status["nodes"][name].get("since_s", math.inf) for name in self._up}
        self.problems = [add_reporters(problem, sorted(self._up)) for problem in self.problems]
        self._silenced = {problem["node"] for problem in problems if problem["code"] in _SILENCING}
        self._unheard = (status["nodes"].keys() - self._up) | {
            problem["node"] for problem in problems if problem["code"] == "report-missing"
        }
        self._is_incomplete = not status["leader"] or any(problem["code"] == "health-failed" for problem in problems)
        self._critical_groups = {
            problem.get("group")
            for problem in problems
            if problem["severity"] == "critical" and "resource" not in problem
        } - {None}
        self._lost = {
            node_outcome.node for incident in unresolved for node_outcome in incident.nodes if not node_outcome.back
        }
        outcomes = [outcome for incident in unresolved if not incident.asked for outcome in incident.groups]
        self._troubled = {outcome.group for outcome in outcomes if outcome.state not in (SERVES, OFF)}
        self._quorum_losses = [incident for incident in unresolved if incident.leaderless and not incident.asked]
        self._bad_hosts: set[str] = {incident.finding.node for incident in unresolved if incident.finding}

    def find_uptime_s(self, problem: Problem) -> float:
        """Return how long the problem's node has had to catch up since it rejoined. A critical problem cannot wait."""
        if problem["severity"] == "critical":
            return math.inf
        return self._uptimes_s.get(problem.get("node") or "", math.inf)

    def _seems_forgotten(self, problem: Problem) -> bool:
        is_endless_drain = problem["code"] == "maintenance" and problem.get("node") in self._drained_without_end
        return bool((is_endless_drain or problem["code"] == "replica-paused") and problem["since_s"] >= _FORGOTTEN_S)

    def is_suppressed(self, problem: Problem) -> bool:
        if self._seems_forgotten(problem):
            return False
        if problem.get("planned") or problem["code"] in _NEVER_SENT:
            return True
        return bool(problem.get("incident")) and self._is_left_to_an_incident(problem)

    def _is_left_to_an_incident(self, problem: Problem) -> bool:
        if "site" in problem and problem["next_step"]:
            return problem["id"] in self._advised
        if "site" in problem and "leaderless" not in problem:
            return any(self._sites.get(node) == problem["subject"]["name"] for node in self._lost)
        if problem["code"] == NO_QUORUM or "site" in problem:
            return any(incident.groups or not _list_groups(problem) for incident in self._quorum_losses)
        node = problem.get("node")
        reporting = self._up - self._silenced
        if self._me in self._silenced and reporting:
            return True  # The other nodes have a more complete history.
        if node != self._me and node in reporting:
            return True  # It may be an incident of that node alone.
        if problem.get("group"):
            return problem["group"] in self._troubled
        return node in (self._bad_hosts if problem["subject"]["kind"] == "monitor" else self._lost)

    def shows_end_of(self, problem: Problem) -> bool:
        """Return whether the absence of the problem from the status means that it has ended.

        A problem is also absent when its node cannot report it, or when a worse problem has replaced it.
        """
        if self._is_incomplete or self._groups.select_unserved(_list_groups(problem), [problem["subject"]["name"]]):
            return False
        if problem["code"] == NO_QUORUM and self._is_flapping:
            return False
        for other in self.problems:
            is_here = other["subject"] == problem["subject"] and other.get("node") in (None, problem.get("node"))
            if is_here and other["code"] in _SUCCESSORS.get(problem["code"], ()):
                return False
        return problem.get("node") not in self._unheard and problem.get("group") not in self._critical_groups


def _describe_open(cluster: Cluster, opened: OpenProblem) -> DueMessage:
    state = f"{OPEN} {opened.follow_ups}" if opened.follow_ups else OPEN
    if opened.problem.get("groups"):
        state += " " + digest(" ".join(sorted(_find_down_groups(opened.problem))))
    message = problem_message(cluster.name, opened.problem, follow_ups=opened.follow_ups)
    return DueMessage(message, state, only=_audience(cluster, opened))


def _prepare(problem: Problem, is_cause_sent: bool) -> Problem:
    """Add the groups of a silent site, and mark a consequence that needs no message. An outage always needs one."""
    if "site" in problem:
        return {**problem, "groups": dict.fromkeys(list_site_groups(problem), "")}
    is_covered = problem["severity"] != "critical" or problem["code"] == "group-awaits-site"  # the site names it
    return {**problem, "folded": True} if is_cause_sent and is_covered else problem


def _is_folded(problem: Problem) -> bool:
    return bool(problem.get("folded"))


def _add_groups(problem: Problem, node: str, owners: Mapping[str, str]) -> Problem:
    """Extend the cause of a loss of quorum on `node` by the groups that ran, with their last `owners`."""
    message = problem["message"] if "site" in problem else f"{node} has {problem['message']}"
    unnamed = [group for group in owners if group not in problem.get("site", {}).get("groups", ())]
    if unnamed:
        message += f"; {join_names(unnamed)} may be down"
    return {**problem, "message": message, "groups": dict(owners), "leaderless": node}


def _list_groups(problem: Problem) -> list[str]:
    return [problem["group"]] if problem.get("group") else list(problem.get("groups", ()))


def _find_down_groups(problem: Problem) -> set[str]:
    """Return the groups whose outage the problem stands for. It is sent again when one is added."""
    return set(_list_groups(problem)) if problem.get("incident") and problem["severity"] == "critical" else set()


def _has_lasted(problem: Problem, unexcused_s: float) -> bool:
    """Return whether the problem has lasted long enough for an alert.

    The time also counts from the end of planned work, because a node that has just rejoined is not a ready standby yet.
    """
    if _find_down_groups(problem):
        needed_s = OUTAGE_DELAY_S
    elif problem.get("incident"):
        needed_s = UNREPORTED_S
    else:
        needed_s = problem.get("alert_after_s", AFTER_S)
    return unexcused_s > 0 and bool(min(problem["since_s"], unexcused_s) >= needed_s)


def _summaries(cluster: Cluster, opened: Mapping[str, OpenProblem]) -> Iterator[Problem]:
    """Yield one summary problem for each code that has too many problems."""
    rest: dict[str, list[Problem]] = {}
    for record in opened.values():
        if record.summarised and not _is_folded(record.problem):
            rest.setdefault(record.problem["code"], []).append(record.problem)
    for code, problems in rest.items():
        owners = {problem["group"]: problem["node"] or "" for problem in problems if _find_down_groups(problem)}
        yield {
            **({"groups": owners} if owners else {}),
            **{name: value for name, value in problems[0].items() if name != "count"},
            "subject": {"kind": "cluster", "name": cluster.name},
            "node": None,
            "group": None,
            "message": f"{len(problems)} more problems of type {code}, such as: {problems[0]['message']}",
            "remedy": "'sundog health' lists them all",
        }


def _audience(cluster: Cluster, opened: OpenProblem) -> list[str] | None:
    """Return the alerts that get the problem, or None for all. A consequence goes to those that may miss its cause."""
    if _is_folded(opened.problem) and not opened.summarised:
        alerts = cluster.alerts.items()
        return [
            name for name, alert in alerts if alert.groups or (alert.when and not _CAUSE_KINDS.issubset(alert.when))
        ]
    return [name for name, alert in cluster.alerts.items() if alert.groups] if opened.summarised else None


def _parse(row: Any) -> OpenProblem:
    problem, summarised, *follow_ups = row
    hash((problem["code"], problem.get("node"), problem.get("group")))
    problem_message("", problem)  # raises if a field is missing
    return OpenProblem(problem, bool(summarised), *map(int, follow_ups))
