"""Takes this node out of service in a safe order: first its groups, then failfast, and last its vote."""

from sundog.daemon.effect_handlers import EffectRunner
from sundog.daemon.groups.unknown_groups import UnknownGroups
from sundog.daemon.handover import keep_quorum_at_shutdown
from sundog.daemon.handover.detach_leaving_groups_running import can_exit_detached
from sundog.daemon.handover.move_groups_at_shutdown import HandoverContext, hand_over_groups

_FAILFAST_TIMEOUT_S = 1.0


async def shut_down_gracefully(daemon: HandoverContext, effects: EffectRunner, unknown_groups: UnknownGroups) -> None:
    """Switch over or stop the groups on this node while the lease is still renewed, and then disarm failfast.

    Failfast also has a deadline for the shutdown itself, until this function clears it: a host that hangs while it
    stops its groups is reset, so that other nodes may start them. The lease's deadline stays armed if the vote file
    was lost or old, and no ledger has yet shown what else may run here.
    """
    await hand_over_groups(daemon)
    daemon.is_shutting_down = True
    if not can_exit_detached(daemon):
        await _stop_and_disarm(daemon, effects, unknown_groups)
    elif daemon.node.detached:
        await daemon.deadline.wait_for_acknowledgement(daemon.cluster.timing.timeout_s)  # the core has disarmed it
    else:
        effects.is_disarmed = True  # failfast stays as an earlier run left it
    daemon.failfast_settings.set_shutdown_deadline(None)
    await daemon.failfast_settings.wait_for_acknowledgement(_FAILFAST_TIMEOUT_S)
    await keep_quorum_at_shutdown.keep_voting_while_needed(daemon)


async def _stop_and_disarm(daemon: HandoverContext, effects: EffectRunner, unknown_groups: UnknownGroups) -> None:
    await daemon.group_runner.stop_all()
    await hand_over_groups(daemon)  # groups that were assigned just now, or that stopped on their own
    if daemon.group_runner.active():
        return  # only the end of this boot can prove their stop, so the lease keeps its deadline
    effects.is_disarmed = True  # the core did not order these stops, so a new lease must not arm failfast
    if not unknown_groups.may_exist:
        daemon.deadline.set(None)
        await daemon.deadline.wait_for_acknowledgement(_FAILFAST_TIMEOUT_S)
