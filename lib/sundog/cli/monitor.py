"""`sundog monitor`: what monitors are answered now, what they were answered, and freezing one."""

import os
import time
from collections import Counter
from typing import Any, Optional

import click

from sundog.cli.parts import freezing, names
from sundog.cli.parts.durations import seconds
from sundog.cli.parts.maintenance import lasting
from sundog.cli.parts.session import EXITS, FAILED, Session, json_option, pass_session
from sundog.errors import SundogError
from sundog.json_types import Plain
from sundog.terminal import show

HEAD = ("GROUP", "MONITOR", "TYPE", "RESOURCE", "NODE", "STATE", "FOR", "TOOK", "ANSWER")
IN_FORCE = "/etc/sundog/cluster.yaml"
#: The coordinator bounds the wait itself, by the monitor's `within` of at most ten minutes.
ANSWER_S = 700.0
SHOWN_FAILURES = 20


@click.group(epilog=EXITS)
def command() -> None:
    """See what monitors are answered, try other settings, and freeze one.

    MONITOR is a name, or GROUP.NAME.

    \b
    Examples:
      sundog monitor list --json
      sundog monitor test shop-page --file cluster.yaml
      sundog monitor replay db.sql --within 20s --tries 2
    """


@command.command("list", epilog=EXITS)
@click.argument("group", default="", shell_complete=names.groups)
@json_option
@pass_session
def list_monitors(session: Session, group: str) -> None:
    """List the monitors of all hosts, or those of GROUP, with their last answer.

    States: good, bad; unknown: it could not be told; waiting: not asked yet; off: its group is not online.

    \b
    Examples:
      sundog monitor list
      sundog monitor list --json | jq '.monitors[] | select(.state == "bad")'
    """
    answer = session.control.ask(op="monitors", group=group)
    found = answer["monitors"]
    rows = [
        (
            one["group"] or "-",
            one["monitor"],
            one["type"],
            one["resource"] or "-",
            one["node"] or "-",
            one["state"] + (", frozen" if one["frozen"] else ""),
            show.age(one["for_s"]),
            _took(one["took_s"]),
            show.printable(one["said"]) or "-",
        )
        for one in found
    ]
    _say(
        session,
        answer,
        [
            show.table(HEAD, rows)
            if rows
            else "there is no monitor: docs/reference/monitors.md shows how to write one",
            *(
                f"warning: {freezing.label(one['group'], one['monitor'])} on {one['node']}: "
                f"{show.printable(one['warning'])}"
                for one in found
                if one.get("warning")
            ),
        ],
    )


@command.command(epilog=EXITS)
@click.argument("monitor", shell_complete=names.monitors)
@click.option(
    "--file",
    "-f",
    type=click.Path(),
    callback=names.exported_file,
    help=f"The configuration that has it, applied or not.  [default: {IN_FORCE}]",
)
@click.option(
    "--node", metavar="NODE", shell_complete=names.nodes, help="Ask from this host, by the configuration in force."
)
@json_option
@pass_session
def test(session: Session, monitor: str, file: Optional[str], node: Optional[str]) -> int:
    """Ask once, now and from this host, and print the answer and the time that it took.

    MONITOR is a name, or GROUP.NAME. Nothing follows from the answer. The exit status is 0 only if it is good.

    \b
    Examples:
      sundog monitor test shop-page --node n2
      sundog monitor test web.shop-page --file cluster.yaml --json
    """
    if file and node:
        raise click.UsageError("--file and --node exclude each other: a file is tried on this host")
    asked = node or (None if file or os.access(IN_FORCE, os.R_OK) else session.control.status()["node"])
    answer = _ask(session, "monitor-test", monitor, node=asked) if asked else _tested(file or IN_FORCE, monitor)
    answer["ok"] = answer["state"] == "good"
    owner = "" if answer["ok"] or node or not answer["group"] else _other_owner(session, answer["group"])
    _say(
        session,
        answer,
        [
            f"{_name(answer)}: {answer['state']} after {answer['took_s']:.3f} s: {show.printable(answer['said'])}",
            *([f"warning: {show.printable(answer['warning'])}"] if answer["warning"] else []),
            *(
                [
                    f"{answer['group']} runs on {owner}, not on this host: "
                    + ("try the file there" if file else f"add --node {owner}")
                ]
                if owner
                else []
            ),
        ],
    )
    return 0 if answer["ok"] else FAILED


def _other_owner(session: Session, group: str) -> str:
    """The host that runs it; "" if that is this one, or is not known."""
    try:
        status = session.control.status()
    except SundogError:
        return ""
    entry = status["groups"].get(group, {})
    return str(entry["owner"]) if entry.get("state") == "online" and entry["owner"] != status["node"] else ""


def _tested(file: str, wanted: str) -> Plain:
    """Raises ConfigProblem."""
    from sundog.config.load import examine_file, required
    from sundog.monitord import questions, trial
    from sundog.resource import parameters

    cluster = required(examine_file(file, parameters()))
    every = {(name, one.name): one for name, group in cluster.groups.items() for one in group.monitors}
    every.update({("", one.name): one for one in cluster.monitors})
    group, name = freezing.chosen(wanted, list(every), "monitor", file)
    asked = [every[group, one] for one in every[group, name].members or (name,)]
    verified = questions.read_verified()
    found = {
        one.name: trial.ask_once(
            one.type, one.params, one.watch.within_s, one.zone, questions.question_key(group, one) in verified
        )
        for one in asked
    }
    return {"group": group, "monitor": name, **trial.outcome(every[group, name], found)}


@command.command(epilog=EXITS)
@click.argument("monitor", shell_complete=names.monitors)
@click.option(
    "--since", "since_s", default="6h", show_default=True, metavar="DURATION", callback=lasting, help="How far back."
)
@click.option("--points", default=24, show_default=True, type=click.IntRange(1, 2000), help="In how many steps.")
@json_option
@pass_session
def answers(session: Session, monitor: str, since_s: int, points: int) -> None:
    """Show the slowest and the worst stored answer of each step of time.

    \b
    Example:
      sundog monitor answers db.sql --since 7d
    """
    answer = _ask(session, "monitor-answers", monitor, since_s=since_s, points=points)
    rows = [
        (
            _when(one["time"]),
            one["node"],
            str(one["count"]),
            one["state"],
            _took(one["took_s"]),
            f"{100 * one['took_s'] / answer['within_s']:.0f} %",
        )
        for one in answer["points"]
    ]
    _say(
        session,
        answer,
        [
            show.table(("FROM", "NODE", "ANSWERS", "WORST", "SLOWEST", "OF LIMIT"), rows)
            if rows
            else f"{_name(answer)} has no stored answers in that time"
        ],
    )


def _limit(context: click.Context, option: click.Parameter, value: Optional[str]) -> Optional[float]:
    within_s = None if value is None else seconds(context, option, value)
    if within_s is not None and not 1 <= within_s <= 600:
        raise click.BadParameter("from 1s to 10m", context, option)
    return within_s


@command.command(epilog=EXITS)
@click.argument("monitor", shell_complete=names.monitors)
@click.option("--within", "within_s", metavar="DURATION", callback=_limit, help="Another time limit for one answer.")
@click.option("--tries", type=click.IntRange(1, 20), help="Another number of bad answers in a row.")
@click.option(
    "--since", "since_s", default="28d", show_default=True, metavar="DURATION", callback=lasting, help="How far back."
)
@json_option
@pass_session
def replay(session: Session, monitor: str, within_s: Optional[float], tries: Optional[int], since_s: int) -> None:
    """Tell what would have been restarted or moved with other settings.

    The stored answers of all hosts are judged again; nothing changes. 'undecided': the real recovery came first, so
    nobody knows how the next answers would have been.

    \b
    Example:
      sundog monitor replay db.sql --within 20s --tries 2
    """
    answer = _ask(session, "monitor-replay", monitor, within_s=within_s, tries=tries, since_s=since_s)
    lines = [f"{_name(answer)} has no stored answers in that time"]
    if answer["answers"]:
        lines = [
            f"{_name(answer)}: {answer['answers']} answers since {_when(answer['first'])}; the slowest good one "
            f"took {_took(answer['slowest_s'])}",
            *_replayed("as configured", answer["present"]),
        ]
        lines += _replayed("as proposed", answer["proposed"]) if within_s or tries else []
    _say(session, answer, lines)


def _replayed(title: str, setting: Plain) -> list[str]:
    failures = setting["failures"]
    counts = ", ".join(f"{count} x {action}" for action, count in Counter(one["action"] for one in failures).items())
    return [
        "",
        f"{title} (within {setting['within_s']:g}s, tries {setting['tries']}): {counts or 'no failure'}",
        *([f"  the last {SHOWN_FAILURES}; --json has more"] if len(failures) > SHOWN_FAILURES else []),
        *(
            f"  {_when(one['time'])}  {one['node']}  {one['action']}: {one['why']}"
            for one in failures[-SHOWN_FAILURES:]
        ),
    ]


@command.command(epilog=EXITS)
@click.argument("monitor", shell_complete=names.monitors)
@freezing.options
def freeze(session: Session, monitor: str, reason: str, for_s: int) -> None:
    """Let MONITOR go on asking, but restart and move nothing, for a while.

    It holds on all hosts, and every status shows it until it is over.

    \b
    Example:
      sundog monitor freeze db.sql --for 2h --reason "bulk load"
    """
    freezing.ask(session, "suspend", "monitor", monitor, reason=reason, for_s=for_s)


@command.command(epilog=EXITS)
@click.argument("monitor", shell_complete=names.monitors)
@json_option
@pass_session
def thaw(session: Session, monitor: str) -> None:
    """End the freeze of MONITOR now. If its answer is bad, recovery begins at once.

    \b
    Example:
      sundog monitor thaw db.sql
    """
    freezing.ask(session, "resume", "monitor", monitor)


def _ask(session: Session, op: str, wanted: str, **words: Any) -> Plain:
    group, monitor = freezing.in_force(session, "monitor", wanted)
    control = session.control
    control.answer_s = ANSWER_S
    return {"group": group, "monitor": monitor, **control.ask(op=op, group=group, monitor=monitor, **words)}


def _say(session: Session, answer: Plain, lines: list[str]) -> None:
    missing = [f"{node} is left out: {show.printable(why)}" for node, why in answer.get("unreached", {}).items()]
    session.say("\n".join(lines + missing), answer)


def _name(answer: Plain) -> str:
    return freezing.label(answer["group"], answer["monitor"])


def _took(took_s: Optional[float]) -> str:
    return "-" if took_s is None else f"{took_s * 1000:.0f} ms" if took_s < 1 else f"{took_s:.1f} s"


def _when(at: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(at))
