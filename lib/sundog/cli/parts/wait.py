"""When has a group done what was asked of it? Pure: from what the status said before, and says now."""

from typing import Any, Mapping, NamedTuple, Optional

from sundog.cli.parts import causes
from sundog.cli.parts.causes import cause_of
from sundog.terminal.show import is_unconfirmed

Entry = Mapping[str, Any]  # a group in the status; see docs/reference/control.md


class Aim(NamedTuple):
    """What was asked for. `before` is the group's entry from before the request."""

    request: str  # online | offline | move | restart
    group: str
    node: str  # empty: wherever the cluster places it
    before: Entry


class End(NamedTuple):
    ok: bool
    text: str
    remedy: str = ""
    code: str = ""  # of the error


def is_restarting(entry: Entry) -> bool:
    return cause_of(entry)["code"] == causes.RESTART_REQUESTED


def is_in_use(entry: Entry) -> bool:
    """Was its stop aborted because somebody uses it?"""
    return cause_of(entry)["code"] == causes.STOP_ABORTED


def with_owner(status: Mapping[str, Any], entry: Entry) -> Entry:
    """Return a group of the status with `owner_lost`: whether its owner is down, or this node cannot know."""
    owner = status["nodes"].get(entry.get("owner"), {})
    # A group runs on without a coordinator on a detached node.
    is_down = owner.get("state", "up") != "up" and not owner.get("detached")
    return {**entry, "owner_lost": is_down or not status.get("leader", True)}


def has_lost_owner(entry: Entry) -> bool:
    """The ledger has a group online until its dead owner is fenced, or until that node's lease has run out."""
    return entry["state"] != "offline" and (
        cause_of(entry)["code"] == causes.WAITS_FOR_FENCE or bool(entry.get("owner_lost"))
    )


def is_online(entry: Entry) -> bool:
    return entry["state"] == "online" and not has_lost_owner(entry) and not is_unconfirmed(entry)


def is_change(aim: Aim, anyway: bool = False) -> bool:
    """Does the request, once accepted, ask for anything that was not so or under way before?"""
    before = aim.before
    if aim.request == "restart":
        return True
    if aim.request == "offline":
        forces_stop = anyway and before["state"] == "stopping"
        return bool(before.get("wanted") != "offline" or is_restarting(before) or forces_stop)
    if aim.request == "move":
        return bool(aim.node != before["owner"])
    is_elsewhere = aim.node != before["owner"] or before["state"] not in ("starting", "online")
    return bool(before["wanted"] != "online" or aim.node and is_elsewhere)


def judge(aim: Aim, now: Optional[Entry]) -> Optional[End]:
    """How it ended, or None while it is under way."""
    if now is None:
        return End(False, f"group {aim.group} is not in the configuration any more")
    if reached(aim, now):
        where = f" on {now['owner']}" if now["state"] == "online" else ""
        return End(True, f"{aim.group} is {now['state']}{where}")
    if has_lost_owner(now):
        return unfenced(aim, now) if aim.request == "online" else None
    if essence(now) == essence(aim.before):
        return None
    if now["state"] == "stop-failed":
        return End(False, f"{aim.group} could not be stopped on {now['owner']}: {now['why']}", code=causes.STOP_FAILED)
    if aim.request != "offline" and now["wanted"] == "offline" and not is_restarting(now):
        return End(False, f"{aim.group} was taken offline meanwhile: {now['why']}")
    if aim.request == "offline" and now["wanted"] == "online" and aim.before["wanted"] == "offline":
        return End(False, f"{aim.group} was asked for meanwhile: {now['why']}")
    if now["state"] == "online" and now["epoch"] > aim.before["epoch"]:
        return End(False, f"{aim.group} came online on {now['owner']} instead: {now['why']}")
    news = (now["why"], now.get("since")) != (aim.before["why"], aim.before.get("since"))
    return unmoved(aim, now) if news else None


def unfenced(aim: Aim, now: Entry) -> Optional[End]:
    """Nothing happens to the group of a dead owner while its fence devices fail. None: fencing has not failed."""
    cause = cause_of(now)
    if cause["code"] != causes.WAITS_FOR_FENCE or not cause.get("detail"):
        return None
    node = cause.get("node") or now["owner"]
    return End(
        False,
        f"{aim.group} is not serving: its owner {node} is down and could not be fenced: {cause['detail']}",
        f"it starts elsewhere when fencing succeeds; if {node} is surely off, run 'sundog fence confirm {node}'",
        causes.WAITS_FOR_FENCE,
    )


def essence(entry: Entry) -> tuple[Any, ...]:
    """What a request may change, without ages and what is found out about single resources."""
    return tuple(entry.get(key) for key in ("state", "owner", "epoch", "wanted", "why", "since"))


def unmoved(aim: Aim, now: Optional[Entry]) -> Optional[End]:
    """A group that is online as before though it was to stop: somebody uses it, and its reason names him."""
    if now is None or now["state"] != "online" or now["epoch"] != aim.before["epoch"] or not is_in_use(now):
        return None
    # Whoever asks for it on another node moves it.
    verb = "offline" if aim.request in ("offline", "restart") else "move"
    node = f" --node {aim.node}" if aim.node else ""
    return End(
        False,
        f"{aim.group} stays online on {now['owner']}: {cause_of(now).get('detail', '')}",
        f"see to that, or: sundog group {verb} {aim.group}{node} --anyway",
        causes.STOP_ABORTED,
    )


def reached(aim: Aim, now: Entry) -> bool:
    if aim.request == "offline":
        return bool(now["state"] == "offline" and now["wanted"] in ("offline", "stopped"))
    if not is_online(now) or now["wanted"] != "online":
        return False
    if aim.request == "restart":
        return bool(now["epoch"] > aim.before["epoch"])
    if aim.node:
        return bool(now["owner"] == aim.node)
    return aim.request == "online" or bool(now["owner"] != aim.before["owner"])


def hopeless(explained: Mapping[str, Any]) -> Optional[End]:
    """A group that no node can take stays offline; the reasons, node by node."""
    verdicts: list[Mapping[str, str]] = explained["candidates"]
    if explained["state"] != "offline" or any(one["verdict"] in ("chosen", "fits") for one in verdicts):
        return None
    reasons = "; ".join(f"{one['node']}: {one['verdict']}" for one in verdicts)
    return End(
        False,
        f"{explained['group']} stays offline, no node can take it ({reasons})",
        f"it starts by itself as soon as one can, unless you type 'sundog group offline {explained['group']}'; "
        f"see 'sundog explain {explained['group']}' and 'sundog log'",
        causes.NO_NODE,
    )
