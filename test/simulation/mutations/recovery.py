"""Mutations of the recovery from failed health checks, and of the handling of blocked stops."""

from simulation.mutations.mutation import Mutation, of

MUTATIONS: tuple[Mutation, ...] = (
    *of(
        "recovery/local",
        ("budget.has_restart(now, steps) and", ""),
        (
            "if not all(map(scope.isdisjoint, self._restarting[group.name].values())):",
            "if False:",
            "blind spot: no simulated group has two resources that are independent of each other",
        ),
        (
            "decisions.values() if may_restart else ()",
            "decisions.values()",
            "defence in depth: a start method waits for the lease that its host is about to get, and the restart fails "
            "without one",
        ),
        (
            "if resource.name in failures and not _awaits_dependency(group, resource, failures, stopped)]",
            "if resource.name in failures]",
            "choice: the dependencies of a failed resource are recovered first, which may spare that resource "
            "a restart",
        ),
        ("exhausted or is_waiting or can_restart", "True"),
    ),
    *of(
        "recovery/restart_limit",
        ("if now < at + steps.restart_window_s]", "if now < at + 0.5 * steps.restart_window_s]"),
    ),
    *of(
        "lead/failover",
        ("if moved >= steps.moves:", "if False:"),
        ("if resource and also_failed:", "if False:"),
        ("target = group_placement.choose_target(group, nodes, draft.ledger)", "target = min(others)"),
        ("reason = _check_host_reset(view, draft, group, entry, nodes)", ""),
        (
            '(report.epoch, report.state) != (entry.epoch, "online")',
            'report.state != "online"',
            "equivalent: a group becomes online through a report of its epoch, and no earlier heartbeat is accepted "
            "after that",
        ),
    ),
    *of(
        "recovery/failure_records",
        ("nodes.append(failure.node)", "pass"),
        (
            "if failure.was_online and (failure.count == 1 or has_start_failed_since) and",
            "if failure.was_online and",
            "defence in depth: on a node where a start has failed since, the group was not online at its last failure",
        ),
    ),
    *of(
        "group/group_agent",
        ("if event.aborted:", "if False:"),
        (
            "if event.aborted and not record.graceful:",
            "if False:",
            "defence in depth: the coordinator and the simulated SMF report the result of only the newest order "
            "for a group",
        ),
        ("and not (may_be_aborted and entry.may_abort_stop)", ""),
        (
            "or (record.graceful and not entry.graceful)",
            "",
            "availability: a forced stop would begin only when the graceful stop in progress has ended",
        ),
        ("record.state not in _RUNNING_STATES and not record.graceful", "record.state not in _RUNNING_STATES"),
        ("Deactivate(group, epoch, reason, gentle, cause)", "Deactivate(group, epoch, reason, False, cause)"),
    ),
    *of(
        "placement/state_transitions",
        ('if current and entry.state == STOPPING and report.state == "kept" and entry.may_abort_stop:', "if False:"),
        (
            'if current and entry.state == STOPPING and report.state == "kept" and entry.may_abort_stop:',
            'if entry.state == STOPPING and report.state == "kept":',
        ),
    ),
    *of("group/permits", ("and not (entry.state == STOPPING and entry.graceful)", "")),
    *of(
        "recovery/host_monitor_recovery",
        ("and self._budgets[monitor.name].take_restart(now, steps)", ""),
        ("and monitor.name in self._was_good", ""),
        ('steps.final == "reset-host" and', ""),
        ("and monitor.name in self._recoverable()", ""),
        ("{} if maintenance.CLUSTER in self._maintenance else self._failing()", "self._failing()"),
        ("self._reported = set(event.monitors)", "pass"),
    ),
)
