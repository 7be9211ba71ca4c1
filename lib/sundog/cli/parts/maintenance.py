"""What `suspend`, `resume`, `node drain` and their kin have in common: the options, and the wait."""

import time
from typing import Any, Callable, Iterable, Mapping, NamedTuple, Optional

import click

from sundog.cli.parts.causes import has_older_leader
from sundog.cli.parts.durations import extension_s, seconds
from sundog.cli.parts.previews import warn
from sundog.cli.parts.progress import Progress
from sundog.cli.parts.session import Failed, Session, TimedOut, json_option, pass_session
from sundog.cli.parts.wait import is_in_use, is_online, with_owner
from sundog.control.client import Refused
from sundog.terminal.show import age, under_way

QUIET_S = 3.0  # nothing has moved for so long: is there anything yet to come?
_LONGEST_S = 366 * 86400


class Left(NamedTuple):
    """A group that a drain has yet to move."""

    state: str
    why: str
    is_in_use: bool


def lasting(context: click.Context, option: click.Parameter, value: str) -> int:
    """Whole seconds; 0 where there is no end."""
    if not value:
        return 0
    for_s = seconds(context, option, value)
    if not 1 <= for_s <= _LONGEST_S:
        raise click.BadParameter("from one second to a year", context, option)
    return int(for_s)


def said(context: click.Context, option: click.Parameter, value: Optional[str]) -> str:
    if value is None:
        return ""
    if not value.split():
        raise click.BadParameter("say why, for those who read 'sundog status' meanwhile", context, option)
    return " ".join(value.split())


def reason(handler: Callable[..., Any]) -> Callable[..., Any]:
    return click.option(
        "--reason", required=True, metavar="TEXT", callback=said, help="Why; shown in every status until it is over."
    )(handler)


def suspending(handler: Callable[..., Any]) -> Callable[..., Any]:
    """The options of everything that suspends."""
    for option in (
        click.option("--fail-over", is_flag=True, help="Start a group elsewhere all the same when its host dies."),
        click.option(
            "--for",
            "for_s",
            required=True,
            metavar="DURATION",
            callback=lasting,
            help="When it ends by itself: 30m, 4h.",
        ),
        reason,
    ):
        handler = option(handler)
    return json_option(pass_session(handler))


def ask(session: Session, request: str, **words: Any) -> None:
    """One that ends with the leader's answer."""
    changed = request == "suspend" or ends_maintenance(session, words.get("group", ""), words.get("node", ""))
    text = put(session, request, **words)
    session.record_change(changed)
    session.say(text, {"ok": True, "text": text})


def ends_maintenance(session: Session, group: str, node: str = "") -> bool:
    """Is there something to resume? `group` may be GROUP.NAME. Only --json needs to know, so only it asks."""
    return session.json and entry_of(session.control.status(), group, node) is not None


def entry_of(status: Mapping[str, Any], group: str, node: str) -> Optional[Mapping[str, Any]]:
    """The suspension or drain of the node, else of the group, else of the cluster."""
    from sundog.core.ledger.upkeep import key, subject

    what = subject(key(group, node))
    return next((one for one in status.get("maintenance") or () if one["what"] == what and "factor" not in one), None)


def put(session: Session, request: str, **words: Any) -> str:
    """Put it to the leader; raises Failed where that is of a version that does not know of it."""
    try:
        return session.control.maintain(request, **words)
    except Refused as refused:
        if not has_older_leader(refused, words.get("group", "")):
            raise
        raise Failed(
            "the node that leads runs an earlier version of Sundog, which does not know of this",
            "upgrade all hosts first",
        ) from refused


def drain(session: Session, node: str, reason: str, for_s: int, timeout: "float | None") -> None:
    """Have it emptied, and wait for that if there is a `timeout` (seconds). Raises Failed or TimedOut."""
    status = session.control.status()
    there = {name for name, group in status["groups"].items() if is_at(group, node)}
    earlier = entry_of(status, "", node)
    is_repeated = earlier is not None and earlier["reason"] == reason and not earlier["until"] and not for_s
    warn(session, there)
    text = put(session, "suspend", node=node, reason=reason, for_s=for_s)
    session.record_change(bool(there) or not is_repeated)
    if timeout is None:
        session.say(text, {"ok": True, "text": text})
        return
    timeout += extension_s(status["groups"][name] for name in there)
    begin = quiet_since = time.monotonic()
    left = before = moving(session.control.status(), node, there)
    with session.control.open(op="watch") as lines, Progress() as progress:
        while left:
            progress.step(f"yet to move: {', '.join(left)}")
            now = time.monotonic()
            if now >= begin + timeout:
                first = [
                    text
                    for name, group in session.control.status()["groups"].items()
                    if name in left and (text := under_way(name, group))
                ]
                raise TimedOut(
                    f"not yet online elsewhere: {', '.join(left)}; they go on moving"
                    + "".join(f"; {text}" for text in first),
                    "sundog status --watch",
                )
            if now >= quiet_since + QUIET_S:
                stays = staying(session, node, left)
                if stays:
                    raise Failed(
                        f"{node} takes no group any more, but no other host has {'; '.join(stays)}",
                        ways_on(session.control.status(), node, left),
                    )
                quiet_since = now
            answer = lines.next(0.5)
            left = moving(answer["status"], node, there) if answer and "status" in answer else left
            if left != before:
                before = left
                quiet_since = time.monotonic()
    took = time.monotonic() - begin
    end = f"for {age(for_s)}" if for_s else f"until 'sundog node resume {node}'"
    session.say(
        f"{node} is empty, after {took:.1f} s, and stays so {end}",
        {"ok": True, "text": text, "node": node, "elapsed_s": round(took, 3)},
    )


def ways_on(status: Mapping[str, Any], node: str, left: Mapping[str, Left]) -> str:
    """The remedy for a drain that has left groups behind."""
    in_use = any(one.is_in_use for one in left.values())
    return "; ".join(
        filter(
            None,
            (
                resuming(status, left),
                "'sundog group move GROUP --anyway' insists where somebody uses it" if in_use else "",
                f"'sundog group offline GROUP' stops it; 'sundog node resume {node}' ends the drain",
            ),
        )
    )


def resuming(status: Mapping[str, Any], groups: Iterable[str], node: str = "") -> str:
    """The remedy for maintenance that holds these groups or that node; "" if none does."""
    commands = {
        "the cluster": "resume",
        f"node {node}": f"node resume {node}",
        **{f"group {name}": f"group resume {name}" for name in groups},
    }
    due = [f"'sundog {commands[one['what']]}'" for one in status.get("maintenance") or () if one["what"] in commands]
    return f"the maintenance ends with {' and '.join(due)}" if due else ""


def is_at(group: Mapping[str, Any], node: str) -> bool:
    return group.get("owner") == node and group["state"] != "offline"


def moving(status: Mapping[str, Any], node: str, there: set[str]) -> dict[str, Left]:
    """The groups that are on the node, or were `there` and are not online yet elsewhere."""
    return {
        name: Left(group["state"], str(group.get("why") or ""), is_in_use(group))
        for name, group in status["groups"].items()
        if is_at(group, node)
        or (name in there and not is_online(with_owner(status, group)) and group.get("wanted", "online") == "online")
    }


def staying(session: Session, node: str, left: Mapping[str, Left]) -> list[str]:
    """Why each of them stays; none while one may go yet."""
    stays = []
    status = session.control.status()
    suspended = {one["what"] for one in status.get("maintenance") or () if one["done"] == "suspended"}
    # Partners stay with a group that is in use, though other hosts would take them.
    in_use = any(one.is_in_use for one in left.values())
    for name, (state, why, is_used) in left.items():
        if state == "online" and suspended & {"the cluster", f"group {name}"}:
            stays.append(f"{name} (it is suspended)")
            continue
        others = [one for one in session.control.explain(name)["candidates"] if one["node"] != node]
        fits = any(one["verdict"] in ("fits", "chosen") for one in others)
        if (fits and not (in_use and state == "online")) or state not in ("online", "offline"):
            return []
        elsewhere = "; ".join(f"{one['node']}: {one['verdict']}" for one in others) or "it has no other node"
        elsewhere = "it waits for a group that is in use" if fits else elsewhere
        stays.append(f"{name} ({why if is_used else elsewhere})")
    return stays
