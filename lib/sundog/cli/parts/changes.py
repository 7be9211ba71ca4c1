"""What `diff`, `apply` and `rollback` share: showing a change, asking the operator, and putting it in force."""

import sys
import time
from dataclasses import replace
from typing import Any, Callable, Mapping, Optional

import click

from sundog.cli.parts import stamp
from sundog.cli.parts.previews import about
from sundog.cli.parts.session import FAILED, Failed, Session, TimedOut
from sundog.config.install import DIRECTORY
from sundog.config.limits import must_suit_coordinator
from sundog.config.load import examine_file
from sundog.config.model import Cluster
from sundog.config.problems import ConfigError
from sundog.control.asker import asker
from sundog.json_types import Plain
from sundog.solaris.log import harmless
from sundog.terminal import show
from sundog.terminal.overview import layout_failures

_LOOK_S = 0.2
_MOST_REASONS = 3
_LEAVE_WITHIN_S = 120.0
#: The coordinator's own limits for the checks, and for stopping and starting groups twice, and some.
_CHECKED_WITHIN_S = 120.0
#: The coordinator limits each step of a change itself, by the timeouts of the resources, which may be many hours.
_APPLIED_WITHIN_S = 7 * 86400.0


def checking(handler: Callable[..., Any]) -> Callable[..., Any]:
    return click.option(
        "--check/--no-check", default=True, show_default=True, help="Ask every host whether it could run what is new."
    )(handler)


def confirming(handler: Callable[..., Any]) -> Callable[..., Any]:
    return click.option(
        "--yes", is_flag=True, help="Do not ask; interrupt the groups that need it, and take nodes out."
    )(handler)


def from_file(session: Session, file: str) -> tuple[Cluster, Optional[int]]:
    """The configuration, and the version that it was exported from. Raises ConfigError."""
    from sundog.resource import parameters

    reading = examine_file(file, parameters())
    if reading.cluster is None:
        session.facts["problems"] = [problem.plain() for problem in reading.problems]
        raise ConfigError(reading.problems)
    for problem in reading.problems:
        click.echo(harmless(str(problem)), err=True)
    source, base = stamp.split(reading.cluster.source, reading.cluster.name)
    return replace(reading.cluster, source=source), base


def texts(cluster: Cluster) -> Plain:
    return {"source": cluster.source, "files": dict(cluster.files)}


def foretold(session: Session, **words: Any) -> Plain:
    return dict(session.ask(_CHECKED_WITHIN_S, op="diff", **words)["diff"])


def show_only(session: Session, change: Mapping[str, Any], unified: bool) -> int:
    """The exit status."""
    refusal = [f"it would be refused: {change['refusal']}"] if change["refusal"] else []
    session.say(
        "\n".join([*(change["lines"] if unified else ()), described(change), *refusal]), {"ok": not refusal, **change}
    )
    return FAILED if refusal else 0


def described(change: Mapping[str, Any]) -> str:
    if change["same"]:
        return f"this is configuration {change['version']}, which is in force"
    rows = [
        (
            one["group"],
            one["action"],
            " -> ".join(dict.fromkeys(filter(None, (one["node"], one["to"])))) or "-",
            "-" if one["action"] in ("keep", "extend") else about(one["seconds"]),
            one["why"],
        )
        for one in change["groups"]
    ]
    lines = [show.table(("GROUP", "ACTION", "NODE", "TAKES", "WHY"), rows)] if rows else []
    lines += [f"{one['group']}: {_partial_restart(one)}" for one in change["groups"] if one.get("keeps")]
    lines += [
        f"{key.replace('_', ' ')}: {', '.join(change[key])}"
        for key in ("settings", "nodes_added", "nodes_removed")
        if change[key]
    ]
    checked = [node for node, verdict in change["hosts"].items() if verdict["checked"]]
    return "\n".join(
        [
            *(lines or ["only comments or layout differ"]),
            *warnings(change),
            *([f"checked on {', '.join(checked)}"] if checked else []),
            *([] if change["interrupts"] or change["refusal"] else ["no running group stops"]),
        ]
    )


def _partial_restart(impact: Mapping[str, Any]) -> str:
    stops = impact["stops"]
    starts = impact["starts"]
    parts = {
        "restarts": [name for name in stops if name in starts],
        "stops": [name for name in stops if name not in starts],
        "starts": [name for name in starts if name not in stops],
        "keeps running": impact["keeps"],
    }
    return "; ".join(f"{what} {', '.join(names)}" for what, names in parts.items() if names)


def warnings(change: Mapping[str, Any]) -> list[str]:
    return [f"{node}: warning: {text}" for node, verdict in change["hosts"].items() for text in verdict["warnings"]]


def is_interactive(session: Session) -> bool:
    return not session.json and sys.stdin.isatty()


def agreed(session: Session, change: Mapping[str, Any], name: str, yes: bool) -> bool:
    """May groups stop for the configuration `name`? Raises Failed where it is not to be applied at all."""
    session.facts["diff"] = change
    session.close()
    if change["refusal"]:
        raise Failed(change["refusal"], "--no-check skips the hosts' checks" if change["hosts"] else "")
    asks = not yes and is_interactive(session)
    for text in [described(change)] if change["interrupts"] and not session.json else warnings(change):
        click.echo(show.fit(text), err=True)
    gone = ", ".join(change["nodes_removed"])
    if not yes and not asks and (gone or change["interrupts"]):
        raise Failed(f"nothing was applied: {name} would {_harm(change)}", "add --yes if that is meant")
    if asks and gone and not click.confirm(f"{name} does not name {gone}. Take that out of the cluster?", err=True):
        raise Failed(
            "nothing was applied",
            f"if {name} is an old copy, make your change in a new one of {DIRECTORY}/cluster.yaml",
        )
    if asks and change["interrupts"] and not click.confirm("Interrupt these groups?", err=True):
        raise Failed("nothing was applied")
    return yes or asks and bool(change["interrupts"])


def _harm(change: Mapping[str, Any]) -> str:
    gone = [f"take {node} out of the cluster" for node in change["nodes_removed"]]
    return ", ".join(
        gone + [_interruption(one) for one in change["groups"] if one["action"] in ("stop", "restart", "move")]
    )


def _interruption(impact: Mapping[str, Any]) -> str:
    only = f" (only {', '.join(impact['stops'])})" if impact.get("keeps") else ""
    return f"{impact['action']} {impact['group']}{only}"


def carry_out(session: Session, **request: Any) -> Plain:
    """Apply or roll back.

    A coordinator of this version finishes the removal of a node by itself, and replies with `leaving` only when its
    time is up. An earlier one replies at once, and needs the request repeated until the node is empty.

    Raises SundogError; TimedOut where a group or a vote stays for long.
    """
    if not request.get("comment"):
        request.pop("comment", None)
    must_suit_coordinator(request.get("source", ""), request.get("files", {}), session.control.quorum)
    until = time.monotonic() + _LEAVE_WITHIN_S
    while True:
        try:
            answer = session.ask(_APPLIED_WITHIN_S, by=asker(), **request)
        except KeyboardInterrupt:
            raise Failed("the change goes on without this command", "follow it by 'sundog status --watch'") from None
        if not answer.get("leaving"):
            return answer
        if time.monotonic() > until:
            raise TimedOut(
                "not applied yet: " + "; ".join(answer["leaving"].values()),
                "the node stays in the cluster; remove the cause and repeat this command",
            )
        session.step("; ".join(answer["leaving"].values()))
        request["base_version"] = answer.get("version")
        time.sleep(_LOOK_S)


def report(session: Session, answer: Plain) -> None:
    """Raises Failed where the configuration is in force, but something of it does not run."""
    session.record_change(answer["version"] != session.facts.get("diff", {}).get("version"))
    failed = answer.get("failed")
    if answer.get("rolled_back") or answer.get("not_rolled_back"):
        raise _unhealthy(session, answer)
    refused = layout_failures(answer)
    if refused:
        session.facts.update(version=answer["version"], failed=failed, layout_failures=answer["layout_failures"])
        named = {one["group"] for one in answer["layout_failures"]}
        refused += [f"see to group {name}: {why}" for name, why in (failed or {}).items() if name not in named]
        raise Failed(
            f"configuration {answer['version']} is in force, but {'; '.join(refused)}",
            "fix the cause and apply it again, or run 'sundog rollback'",
        )
    if failed:
        session.facts.update(version=answer["version"], failed=failed)
        said = [f"see to group {name}: {why}" for name, why in failed.items()][:_MOST_REASONS]
        said += [f"and to {', '.join(list(failed)[len(said) :])}"] if len(failed) > len(said) else []
        raise Failed(
            f"configuration {answer['version']} is in force, but {'; '.join(said)}",
            "'sundog log' has the cause; 'sundog rollback' goes back",
        )
    session.say(answer["text"], {**answer, "hosts": session.facts.get("diff", {}).get("hosts", {})})


def _unhealthy(session: Session, answer: Plain) -> Failed:
    """The error of a change that the coordinator has rolled back, or has tried to."""
    session.facts.update(
        {key: answer[key] for key in ("version", "failed", "rolled_back", "not_rolled_back") if key in answer}
    )
    undone = answer["rolled_back"]
    if not undone:
        return Failed(
            f"configuration {answer['version']} has failed: {_causes(answer['failed'])}; it was not rolled "
            f"back: {answer['not_rolled_back']}",
            "see 'sundog status' and 'sundog rollback --list'",
        )
    what = (
        f"configuration {undone['version']} was rolled back: {_causes(answer['failed'])}; "
        f"configuration {answer['version']}, a copy of {undone['restored']}, is in force"
    )
    if undone["failed"]:
        return Failed(f"{what}, and has not helped: {_causes(undone['failed'])}", "see 'sundog status'")
    return Failed(what, "correct the file, and apply it again")


def _causes(failed: Mapping[str, str]) -> str:
    shown = [f"group {name}: {why}" for name, why in failed.items()][:_MOST_REASONS]
    return "; ".join(shown + ([f"also {', '.join(list(failed)[len(shown) :])}"] if len(failed) > len(shown) else []))
