"""Rolls a change back that has made a healthy group unhealthy, or whose resources could not be stopped.

The coordinator does this, so it also happens when the operator's terminal is lost.
"""

from sundog.daemon.changes.change import Change
from sundog.daemon.changes.plan import make_plan
from sundog.daemon.changes.versions import Origin
from sundog.errors import ConfigProblem, SundogError
from sundog.json_types import Answer

#: A group may change its state between the plan of the rollback and the leader's answer.
_ATTEMPTS = 3


async def undo(change: Change, version: int, author: str) -> Answer:
    """What the answer of `apply` gets: `rolled_back`, or `not_rolled_back` with the reason."""
    daemon = change.daemon
    causes = "; ".join(f"group {name}: {why}" for name, why in change.unhealthy.items())
    origin = Origin(author, f"automatic rollback of configuration {version}", undoes=version)
    try:
        answer = await _roll_back(change, version, origin)
    except SundogError as error:
        daemon.tell(
            "CHANGE-NOT-UNDONE", "error", f"configuration {version} was not rolled back: {error.what}; {causes}"
        )
        await change.give_up()
        return {"not_rolled_back": error.what}
    text = f"configuration {version} was rolled back: {causes}"
    daemon.tell("CHANGE-UNDONE", "warning", text, min(change.unhealthy))
    return {
        "text": text,
        "version": answer["version"],
        "layout_failures": answer["layout_failures"],
        "rolled_back": {"version": version, "restored": change.plan.base, "failed": answer["failed"]},
    }


async def _roll_back(change: Change, version: int, origin: Origin) -> Answer:
    """Raises SundogError."""
    daemon = change.daemon
    attempts = 0
    failed = change.plan
    if failed.diff.coming or failed.diff.going:
        raise SundogError("the change adds or removes nodes")
    previous = await daemon.settlement.read(failed.old.source, failed.old.files)
    own_groups = {*change.restart.homes, *change.verification.ignored}
    while True:
        if daemon.node.ledger.config_version > version:
            raise SundogError(f"configuration {daemon.node.ledger.config_version} was applied meanwhile")
        plan = make_plan(daemon.settlement, failed.new, previous, version, own_groups)
        back = Change(daemon, plan, stop=True, undone=change)
        try:
            answer = await back.put_in_force(origin)
            break
        except ConfigProblem:
            attempts += 1
            if attempts == _ATTEMPTS:
                raise
    answer.update(await back.finish(answer["version"]))
    if back.unhealthy:
        await back.give_up()
    return answer
