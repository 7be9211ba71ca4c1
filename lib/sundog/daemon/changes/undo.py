"""Rolls back a change that has made a healthy group unhealthy, or whose resources could not be stopped.

The coordinator does this, so the rollback also happens if the operator's terminal is lost.
"""

from sundog.daemon.changes.change import Change
from sundog.daemon.changes.plan import make_plan
from sundog.daemon.changes.versions import Origin
from sundog.errors import ConfigProblem, SundogError
from sundog.json_types import Answer

#: A group may change its state between the planning of the rollback and the leader's reply.
_ATTEMPTS = 3


async def undo(change: Change, version: int, author: str) -> Answer:
    """Roll the change back. Return the fields for the reply to `apply`: `rolled_back`, or `not_rolled_back` with the
    reason.
    """
    daemon = change.daemon
    causes = "; ".join(f"group {name}: {reason}" for name, reason in change.unhealthy.items())
    origin = Origin(author, f"automatic rollback of configuration {version}", undoes=version)
    try:
        reply = await _roll_back(change, version, origin)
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
        "version": reply["version"],
        "layout_failures": reply["layout_failures"],
        "rolled_back": {"version": version, "restored": change.plan.base, "failed": reply["failed"]},
    }


async def _roll_back(change: Change, version: int, origin: Origin) -> Answer:
    """Apply the configuration from before the change, and return the reply. Raises SundogError."""
    daemon = change.daemon
    attempts = 0
    failed_plan = change.plan
    if failed_plan.diff.coming or failed_plan.diff.going:
        raise SundogError("the change adds or removes nodes")
    previous = await daemon.settlement.read(failed_plan.old.source, failed_plan.old.files)
    own_groups = {*change.restart.homes, *change.verification.ignored}
    while True:
        if daemon.node.ledger.config_version > version:
            raise SundogError(f"configuration {daemon.node.ledger.config_version} was applied meanwhile")
        plan = make_plan(daemon.settlement, failed_plan.new, previous, version, own_groups)
        rollback = Change(daemon, plan, stop=True, undone=change)
        try:
            reply = await rollback.put_in_force(origin)
            break
        except ConfigProblem:
            attempts += 1
            if attempts == _ATTEMPTS:
                raise
    reply.update(await rollback.finish(reply["version"]))
    if rollback.unhealthy:
        await rollback.give_up()
    return reply
