"""Rolls back a change that has made a healthy group unhealthy, or whose resources could not be stopped.

The coordinator does this, so the rollback also happens if the operator's terminal is lost. Resources that the change
has adopted keep running. If they cannot, the change stays. So does a change that has released resources: their host may
be cut off by now, and they would then start on a second one.
"""

from sundog import polling
from sundog.control._change_effects import describe_effects
from sundog.core.ledger.ledger import NEW_ENTRY, STOPPING
from sundog.daemon.config_changes.apply import ConfigChange
from sundog.daemon.config_changes.group_restart import RESTART_TIMEOUT_S
from sundog.daemon.config_changes.plan import make_plan
from sundog.daemon.config_changes.version_list_sync import ChangeOrigin
from sundog.errors import ConfigProblem, SundogError
from sundog.json_types import Answer
from sundog.messages import join, msg
from sundog.system import host_speed

#: A group may change its state between the planning of the rollback and the leader's reply.
_ATTEMPTS = 3
_POLL_S = 0.05


async def roll_back_change(change: ConfigChange, version: int, author: str) -> Answer:
    """Roll the change back. Return the fields for the reply to `apply`: `rolled_back`, or `not_rolled_back` with the
    reason.
    """
    daemon = change.daemon
    causes = join(
        "; ", (msg("group {name}: {reason}", name=name, reason=reason) for name, reason in change.unhealthy.items())
    )
    origin = ChangeOrigin(author, msg("automatic rollback of configuration {version}", version=version), undoes=version)
    try:
        reply = await _apply_previous(change, version, origin)
    except SundogError as error:
        daemon.log(
            "CHANGE-NOT-UNDONE",
            "error",
            msg(
                "configuration {version} was not rolled back: {what}; {causes}",
                version=version,
                what=error.what,
                causes=causes,
            ),
        )
        await change.abandon()
        return {"not_rolled_back": error.what}
    text = msg("configuration {version} was rolled back: {causes}", version=version, causes=causes)
    text = join("; ", [text, *describe_effects(reply)])
    daemon.log("CHANGE-UNDONE", "warning", text, min(change.unhealthy))
    return {
        "text": text,
        "version": reply["version"],
        "layout_failures": reply["layout_failures"],
        **{key: reply[key] for key in ("stopped", "kept_running", "notes") if key in reply},
        "rolled_back": {"version": version, "restored": change.plan.base, "failed": reply["failed"]},
    }


async def _apply_previous(change: ConfigChange, version: int, origin: ChangeOrigin) -> Answer:
    """Apply the configuration from before the change, and return the reply. Raises SundogError."""
    daemon = change.daemon
    attempts = 0
    failed_plan = change.plan
    if failed_plan.diff.coming or failed_plan.diff.going:
        raise SundogError(msg("the change adds or removes nodes"))
    if failed_plan.list_releases():
        raise SundogError(msg("the change has left resources running outside the cluster"))
    previous = await daemon.rollout.parse_config(failed_plan.old.source, failed_plan.old.files)
    own_groups = {*change.restart.original_nodes, *change.verification.ignored}
    adopters = {path.partition(".")[0] for path in change.adopted}
    while True:
        await polling.wait_until_async(  # a stop that has begun cannot become a release
            lambda: all(daemon.node.ledger.groups.get(name, NEW_ENTRY).state != STOPPING for name in adopters),
            RESTART_TIMEOUT_S,
            host_speed.scale(_POLL_S),
        )
        if daemon.node.ledger.config_version > version:
            raise SundogError(
                msg(
                    "configuration {config_version} was applied meanwhile",
                    config_version=daemon.node.ledger.config_version,
                )
            )
        plan = make_plan(
            daemon.rollout, failed_plan.new, previous, version, own_groups, change.adopted, is_automatic=True
        )
        if plan.resources.obstacles:
            reason = plan.resources.describe_obstacles()
            raise SundogError(msg("it would stop resources that ran before the change: {reason}", reason=reason))
        rollback = ConfigChange(daemon, plan, stop=True, undone=change, is_rollback=True)
        try:
            reply = await rollback.commit(origin)
            break
        except ConfigProblem:
            attempts += 1
            if attempts == _ATTEMPTS:
                raise
    reply.update(await rollback.finish(reply["version"]))
    await rollback.report_release(reply)
    reply["stopped"] = list(plan.resources.stopped)
    if rollback.unhealthy:
        await rollback.abandon()
    return reply
