"""`sundog group`: bring a group online, take it offline, move it, leave it alone; forget what it failed or was."""

import time
from contextlib import contextmanager
from typing import Any, Callable, Iterator, Mapping, Optional, Sequence

import click

from sundog.cli.parts import causes, losses, maintenance, names
from sundog.cli.parts.causes import code_of, has_older_leader
from sundog.cli.parts.durations import extension_s, seconds
from sundog.cli.parts.patterns import is_pattern, matching
from sundog.cli.parts.previews import show_previews, warn
from sundog.cli.parts.progress import Progress
from sundog.cli.parts.session import EXITS, Failed, Session, TimedOut, json_option, pass_session
from sundog.cli.parts.wait import Aim, End, Entry, has_lost_owner, hopeless, is_change, judge, unmoved, with_owner
from sundog.control.asker import asker
from sundog.control.client import Lines, Refused
from sundog.terminal import show
from sundog.terminal.show import under_way

QUIET_S = 1.0  # how long nothing must happen before it is asked whether there is hope
KNOWN_AFTER_S = 3.0  # an accepted request is to be seen on every node that hears the leader


@click.group(epilog=EXITS)
def command() -> None:
    """Operate failover groups.

    \b
    Examples:
      sundog group list
      sundog group move web --node n2
      sundog group offline web --json
      sundog group clear web
    """


def waiting(handler: Callable[..., Any]) -> Callable[..., Any]:
    """The options of everything that takes its time."""
    for option in (
        click.option(
            "--timeout",
            default="5m",
            metavar="DURATION",
            callback=seconds,
            show_default=True,
            help="How long to wait. The default grows by the timeouts of the resources.",
        ),
        click.option("--wait/--no-wait", default=True, show_default=True, help="Wait until it is done, or failed."),
    ):
        handler = option(handler)
    return json_option(pass_session(handler))


def several(handler: Callable[..., Any]) -> Callable[..., Any]:
    """Groups by name or pattern, and the option that only says what would happen to them."""
    handler = click.option(
        "-n",
        "--dry-run",
        is_flag=True,
        help="Only say what would stop and start, how long that has taken before, and what could hold it up.",
    )(handler)
    return click.argument("groups", nargs=-1, required=True, metavar="GROUP...", shell_complete=names.groups)(handler)


def anyway(handler: Callable[..., Any]) -> Callable[..., Any]:
    """The option of everything that stops a group for an operator."""
    return click.option(
        "--anyway",
        is_flag=True,
        help="Stop it though somebody uses what is to be stopped. If it does not stop then, its host may be reset.",
    )(handler)


@command.command("list", epilog=EXITS)
@click.argument("groups", nargs=-1, metavar="[GROUP]...", shell_complete=names.groups)
@json_option
@pass_session
def list_groups(session: Session, groups: Sequence[str]) -> None:
    """List the groups with their states and nodes. GROUP is a name or a shell pattern; the default is all.

    \b
    Examples:
      sundog group list
      sundog group list 'web*'
      sundog group list --json | jq -r 'to_entries[] | select(.value.state != "online") | .key'
    """
    known = session.control.status()["groups"]
    shown = {name: known[name] for name in matching(groups, known)} if groups else known
    rows = show.group_rows({"groups": shown})
    session.say(show.table(show.GROUP_HEAD, rows) if rows else "no groups are configured", shown)


@command.command(epilog=EXITS)
@several
@click.option(
    "--node",
    default="",
    metavar="NODE",
    shell_complete=names.nodes,
    help="Bring it up there, rather than where the cluster places it.",
)
@click.option(
    "--accept-loss",
    is_flag=True,
    help="Start one group although only stale devices of its pool are left. All newer data is given up.",
)
@waiting
def online(
    session: Session, groups: Sequence[str], dry_run: bool, node: str, accept_loss: bool, wait: bool, timeout: float
) -> None:
    """Bring each GROUP online. GROUP is a name or a shell pattern.

    A group does not start on a half of a mirror that has missed writes. --accept-loss allows that for one start,
    and detaches the missing half. With --dry-run it only shows the stale devices and their age.

    \b
    Examples:
      sundog group online web --node n2
      sundog group online db 'web*'
      sundog group online db --accept-loss --dry-run
    """
    if accept_loss:
        if len(groups) > 1 or is_pattern(groups[0]):
            raise click.UsageError("--accept-loss takes the name of one group")
        if start_with_loss(session, groups[0], node, dry_run, timeout if wait else None):
            return
    operate(session, "online", groups, dry_run, node, timeout if wait else None)


def start_with_loss(session: Session, group: str, node: str, dry_run: bool, timeout: Optional[float]) -> bool:
    """False if there is no loss to accept, and so an ordinary start is left to do. Raises Failed or TimedOut."""
    before = session.control.status()["groups"].get(group)
    loss = losses.accept(session, group, node, dry_run)
    if not loss.stale or before is None:
        return False
    session.record_change(not dry_run)
    session.facts.update(group=group, node=loss.node, stale=loss.stale)
    lines = losses.describe(group, loss, dry_run)
    if timeout is not None and not dry_run:
        aim = Aim("online", group, loss.node, before)
        with session.control.open(op="watch") as changes, goes_on(f"{group}: online"):
            end = wait_for(session, aim, changes, time.monotonic() + timeout)
        if not end.ok:
            raise Failed(end.text, end.remedy or f"see 'sundog explain {group}' and 'sundog log'")
        session.facts.update(state="online", owner=loss.node)
        lines.append(end.text)
    session.say("\n".join(lines), {"ok": True, **session.facts})
    return True


@command.command(epilog=EXITS)
@several
@anyway
@waiting
def offline(session: Session, groups: Sequence[str], dry_run: bool, wait: bool, timeout: float, anyway: bool) -> None:
    """Take each GROUP offline in the whole cluster. It stays so until it is asked for again.

    If somebody uses it, a shell in its pool for instance, it stays online, and the command says who.

    \b
    Examples:
      sundog group offline web --timeout 10m
      sundog group offline web --anyway
      sundog group offline 'test-*' reports
    """
    operate(session, "offline", groups, dry_run, "", timeout if wait else None, anyway)


@command.command(epilog=EXITS)
@several
@click.option(
    "--node",
    default="",
    metavar="NODE",
    shell_complete=names.nodes,
    help="Where to; the next best node if it is not given.",
)
@anyway
@waiting
def move(
    session: Session, groups: Sequence[str], dry_run: bool, node: str, wait: bool, timeout: float, anyway: bool
) -> None:
    """Move each GROUP in an orderly way: stop it, see it stopped, start it on another node.

    If somebody uses it, a shell in its pool for instance, it stays where it is, and the command says who.

    \b
    Examples:
      sundog group move web --node n2
      sundog group move web --node n2 --anyway
      sundog group move db 'web*' --dry-run
    """
    operate(session, "move", groups, dry_run, node, timeout if wait else None, anyway)


@command.command(epilog=EXITS)
@click.argument("groups", nargs=-1, required=True, metavar="GROUP...", shell_complete=names.groups)
@click.option("--node", default="", metavar="NODE", shell_complete=names.nodes, help="Forget only what failed there.")
@json_option
@pass_session
def clear(session: Session, groups: Sequence[str], node: str) -> None:
    """Forget that each GROUP failed, so that it may be placed on those nodes again.

    GROUP is a name or a shell pattern.

    \b
    Examples:
      sundog group clear web --node n1
      sundog group clear '*'
    """
    if node:
        require_node(session.control.status(), node)
    if len(groups) > 1 or is_pattern(groups[0]):
        clear_all(session, groups, node)
        return
    group = groups[0]
    before = session.control.status()["groups"].get(group) if session.json else None
    text = session.control.request("clear", group, node)
    session.record_change(before is not None and has_failures(before, node))
    session.say(text or f"{group}: failures forgotten", {"ok": True, "group": group, "text": text})


def require_node(status: Entry, node: str) -> None:
    """A node that has left the cluster may still be named in a failure. Raises Failed."""
    failed_on = {one["node"] for group in status["groups"].values() for one in group.get("failures") or ()}
    if node not in status["nodes"] and node not in failed_on:
        raise Failed(f"there is no node {node}", f"the nodes are {', '.join(status['nodes'])}")


def clear_all(session: Session, words: Sequence[str], node: str) -> None:
    """Nothing is cleared unless every word names a group. A refusal for one group does not stop the others."""
    status = session.control.status()
    ends: dict[str, End] = {}
    for name in matching(words, status["groups"], status["nodes"]):
        try:
            ends[name] = End(True, session.control.request("clear", name, node))
        except Refused as refused:
            ends[name] = End(False, refused.what, refused.remedy, code_of(refused))
        session.record_change(ends[name].ok and has_failures(status["groups"][name], node))
    report_all(session, "clear", ends)


def has_failures(group: Entry, node: str) -> bool:
    """Is there anything to clear? A failed stop is tried again whichever node is named."""
    return group["state"] == "stop-failed" or any(node in ("", one["node"]) for one in group.get("failures") or ())


@command.command(epilog=EXITS)
@click.argument("group", shell_complete=names.groups)
@json_option
@pass_session
def accept(session: Session, group: str) -> None:
    """Accept what GROUP finds under the names of its pools at its next start, though it is not what it had before.

    A pool is known by its GUID from its first start on, and another one of that name is refused. After a pool was
    replaced on purpose, say so with this. After 'sundog restore' it also accepts a pool that lacks a device.

    \b
    Example:
      sundog group accept web
    """
    answer = session.control.ask(op="request", request="accept", group=group, node="", by=asker())
    text = answer.get("text", "")
    session.record_change(answer.get("changed", True))  # An earlier coordinator does not say.
    session.say(text or f"{group}: what it was known by is forgotten", {"ok": True, "group": group, "text": text})


@command.command(epilog=EXITS)
@click.argument("group", shell_complete=names.groups)
@waiting
def restart(session: Session, group: str, wait: bool, timeout: float) -> None:
    """Take GROUP offline, and bring it online again, on the same node if that can be.

    Groups that run after it restart too. A group that could not start again, such as a suspended one, is not stopped.

    \b
    Example:
      sundog group restart web
    """
    carry_out(session, "restart", group, "", timeout if wait else None)


@command.command(epilog=EXITS)
@click.argument("group", shell_complete=names.groups)
@maintenance.suspending
def suspend(session: Session, group: str, reason: str, for_s: int, fail_over: bool) -> None:
    """Leave GROUP as it is for a while: it runs on, and nothing moves, restarts or starts it.

    If its host dies meanwhile it stays down until 'sundog group resume'; --fail-over has it start elsewhere.

    \b
    Example:
      sundog group suspend web --for 2h --reason "database upgrade"
    """
    maintenance.ask(session, "suspend", group=group, reason=reason, for_s=for_s, fail_over=fail_over)


@command.command(epilog=EXITS)
@click.argument("group", shell_complete=names.groups)
@json_option
@pass_session
def resume(session: Session, group: str) -> None:
    """End 'sundog group suspend' now. A suspension of the whole cluster ends with 'sundog resume'.

    \b
    Example:
      sundog group resume web
    """
    maintenance.ask(session, "resume", group=group)


def ask(session: Session, request: str, group: str, node: str, anyway: bool) -> str:
    """Put it to the leader. One of an earlier version stops everything anyway, and knows no other word for it."""
    try:
        return session.control.request(f"{request}-anyway" if anyway else request, group, node)
    except Refused as refused:
        if code_of(refused) == causes.IN_MAINTENANCE:
            remedy = maintenance.resuming(session.control.status(), [group], node)
            raise Refused(
                refused.what, remedy or refused.remedy, code=causes.IN_MAINTENANCE, fields=refused.fields
            ) from refused
        if not anyway or not has_older_leader(refused, group):
            raise
    return session.control.request(request, group, node)


def operate(
    session: Session,
    request: str,
    words: Sequence[str],
    dry_run: bool,
    node: str,
    timeout: Optional[float],
    anyway: bool = False,
) -> None:
    """Nothing is asked for unless every word names a group. A pattern moves only the groups that run."""
    if len(words) == 1 and not is_pattern(words[0]) and not dry_run:
        carry_out(session, request, words[0], node, timeout, anyway)
        return
    status = session.control.status()
    before = status["groups"]
    hosts = () if request == "offline" else status["nodes"]
    aims = [
        Aim(request, name, node, before[name])
        for name in matching(words, before, hosts)
        if request != "move" or name in words or before[name]["state"] != "offline"
    ]
    if not aims:
        raise Failed(f"no group that matches {' '.join(words)} is running", "see 'sundog status'")
    session.record_change(False)
    if dry_run:
        show_previews(session, aims)
    else:
        if request != "online":
            warn(session, [aim.group for aim in aims], request, node)
        with goes_on(f"what has been asked for ({request})"):
            carry_out_all(session, aims, timeout, anyway)


def carry_out_all(session: Session, aims: Sequence[Aim], timeout: Optional[float], anyway: bool) -> None:
    """Side by side; one that fails stops no other. Raises Failed, or TimedOut where that is all that went wrong."""
    deadline = time.monotonic() + (timeout or 0.0)
    late = []
    ends = all_begun(session, aims, anyway)
    status: Mapping[str, Any] = {}
    for aim in (aim for aim in aims if timeout is not None and ends[aim.group].ok):
        status = status or session.control.status()
        end = judge(aim, group_of(status, aim))
        if end is not None and end.ok:  # a wait of its own would cost each group two whole statuses
            ends[aim.group] = end
            continue
        status = {}
        try:
            with session.control.open(op="watch") as lines:
                ends[aim.group] = wait_for(session, aim, lines, deadline)
        except TimedOut as error:
            ends[aim.group] = End(False, error.what, code=error.code)
            late.append(aim.group)
    report_all(session, aims[0].request, ends, late)


def report_all(session: Session, request: str, ends: Mapping[str, End], late: Sequence[str] = ()) -> None:
    """Print how it ended for each group. Raises Failed, or TimedOut if only the `late` ones are not done."""
    failed = [name for name, end in ends.items() if not end.ok]
    session.facts["groups"] = [
        {
            "group": name,
            "ok": end.ok,
            "text": end.text,
            "remedy": end.remedy,
            **({"code": end.code} if end.code else {}),
        }
        for name, end in ends.items()
    ]
    if not (failed and session.json):
        session.say(
            "\n".join("; ".join(filter(None, (end.text, end.remedy))) for end in ends.values()),
            {"ok": True, **session.facts},
        )
    if failed:
        raise (TimedOut if failed == list(late) else Failed)(
            f"{request} is not done for {len(failed)} of {len(ends)} groups: {', '.join(failed)}"
        )


def all_begun(session: Session, aims: Sequence[Aim], anyway: bool) -> dict[str, End]:
    """Raises Failed at control-C, with the groups that are left as they were."""
    ends: dict[str, End] = {}
    try:
        for aim in aims:
            ends[aim.group] = begun(session, aim, anyway)
    except KeyboardInterrupt:
        left = ", ".join(aim.group for aim in aims if aim.group not in ends)
        raise Failed(
            f"{aims[0].request} goes on for {len(ends)} of {len(aims)} groups, and was interrupted before {left}",
            "the same command with these names asks for them",
        ) from None
    # A node is refused to a group until those that it runs after have been asked for.
    return {
        **ends,
        **{
            aim.group: begun(session, aim, anyway)
            for aim in reversed(aims)
            if aim.request == "online" and aim.node and not ends[aim.group].ok
        },
    }


def begun(session: Session, aim: Aim, anyway: bool) -> End:
    if aim.request == "move" and not aim.node:
        # A group that went along with an earlier one must not move a second time.
        now = group_of(session.control.status(), aim)
        if now is not None and now["owner"] != aim.before["owner"]:
            return End(True, f"{aim.group} has gone to {now['owner']}")
    try:
        text = ask(session, aim.request, aim.group, aim.node, anyway)
    except Refused as refused:
        return End(False, refused.what, refused.remedy, code_of(refused))
    session.record_change(is_change(aim, anyway))
    return End(True, text)


def carry_out(
    session: Session, request: str, group: str, node: str, timeout: Optional[float], anyway: bool = False
) -> None:
    """Ask for it, and wait for its end if there is a `timeout` (seconds). Raises Failed or TimedOut."""
    if request != "online":
        warn(session, [group], request, node)
    begin = time.monotonic()
    session.facts["group"] = group
    if timeout is None:
        before = session.control.status()["groups"].get(group) if session.json else None
        text = ask(session, request, group, node, anyway)
        session.record_change(before is None or is_change(Aim(request, group, node, before), anyway))
        session.say(text or f"{group}: {request} accepted", {"ok": True, "group": group, "text": text})
        return
    with session.control.open(op="watch") as lines:
        earlier = session.control.status()["groups"]
        before = earlier.get(group)
        if before is None:
            raise Failed(f"there is no group {group}", "see 'sundog status'", code=causes.UNKNOWN_GROUP)
        aim = Aim(request, group, node, before)
        ask(session, request, group, node, anyway)
        session.record_change(is_change(aim, anyway))
        with goes_on(f"{group}: {request}"):
            end = wait_for(session, aim, lines, begin + timeout)
    took = time.monotonic() - begin
    if not end.ok:
        raise Failed(end.text, end.remedy or f"see 'sundog explain {group}' and 'sundog log'", code=end.code)
    later = session.control.status()["groups"]
    now = later.get(group, {})
    others = [
        f"meanwhile {name} went offline: {one['why']}"
        for name, one in later.items()
        if request == "offline"
        and name != group
        and one["state"] == "offline"
        and earlier.get(name, {}).get("state") == "online"
    ]
    session.say(
        "\n".join([f"{end.text}, after {took:.1f} s", *others]),
        {"ok": True, "group": group, "state": now.get("state"), "owner": now.get("owner"), "elapsed_s": round(took, 3)},
    )


@contextmanager
def goes_on(what: str) -> Iterator[None]:
    """Who ends the waiting with control-C has not ended what was asked for, and is told so. Raises Failed."""
    try:
        yield
    except KeyboardInterrupt:
        raise Failed(f"{what} goes on without this command", "follow it by 'sundog status --watch'") from None


def wait_for(session: Session, aim: Aim, lines: Lines, deadline: float) -> End:
    """Follow the status until the request has ended. Raises TimedOut at `deadline` (time.monotonic)."""
    with Progress() as progress:
        return follow(session, aim, lines, deadline + extension_s([aim.before]), progress)


def follow(session: Session, aim: Aim, lines: Lines, deadline: float, progress: Progress) -> End:
    now = group_of(session.control.status(), aim)
    doubt_at = time.monotonic() + QUIET_S
    known_at = time.monotonic() + KNOWN_AFTER_S
    while True:
        end = judge(aim, now)
        if end is not None:
            return end
        progress.step(present(aim, now))
        if time.monotonic() >= deadline:
            state = "unknown" if now is None else "without a live owner" if has_lost_owner(now) else now["state"]
            raise TimedOut(
                f"{aim.group} is {state} after the time allowed; it goes on",
                f"see 'sundog explain {aim.group}', 'sundog status --watch'",
            )
        if time.monotonic() >= doubt_at:
            # Nothing happened to the group for a while: is there hope? And did an answer cross with the request?
            end = (
                hopeless(session.control.explain(aim.group))
                if waits_for_a_node(aim, now)
                else unmoved(aim, now)
                if time.monotonic() >= known_at
                else None
            )
            if end is not None:
                return end
            told = group_of(session.control.status(), aim)
            doubt_at = time.monotonic() + QUIET_S
        else:
            answer = lines.next(max(min(deadline, doubt_at) - time.monotonic(), 0.001))
            told = group_of(answer["status"], aim) if answer and "status" in answer else now
        if told != now:
            now = told
            doubt_at = time.monotonic() + QUIET_S


def present(aim: Aim, now: Optional[Entry]) -> str:
    """The present step."""
    if now is None:
        return aim.group
    if has_lost_owner(now):
        return f"{now['owner']}, the owner of {aim.group}, is down or cut off: {now['why']}"
    return under_way(aim.group, now) or f"{aim.group} is {now['state']}: {now['why']}"


def group_of(status: Mapping[str, Any], aim: Aim) -> Optional[Entry]:
    entry = status["groups"].get(aim.group)
    return None if entry is None else with_owner(status, entry)


def waits_for_a_node(aim: Aim, now: Optional[Entry]) -> bool:
    return aim.request != "offline" and now is not None and now["state"] == "offline"
