"""Mutations of the guards for starting, stopping and moving groups, and for fencing."""

from simulation.mutations.mutation import Mutation, of

MUTATIONS: tuple[Mutation, ...] = (
    *of("ledger/ledger", ("and self.boot_id == boot_id and", "and")),
    *of(
        "group/group_agent",
        ("or (holds != entry.exclusive_resources and not has_shrunk):", ":"),
        ("if (lags and entry.changed) or", "if"),
        ("record.state in _ADOPTED_STATES and record.epoch < entry.epoch:", "False:"),
        (
            'record.epoch != event.epoch or record.state != "starting"',
            'record.state != "starting"',
            "defence in depth: the coordinator and the simulated SMF report the result of only the newest order "
            "for a group",
        ),
        (
            'record.epoch != event.epoch or record.state not in ("stopping", "failed")',
            'record.state not in ("stopping", "failed")',
            "defence in depth: the coordinator and the simulated SMF report the result of only the newest order "
            "for a group",
        ),
        ("and record.epoch != entry.epoch)):", ")):"),
        ('or (record.state == "stopped" and record.epoch < entry.epoch):', ":"),
        ("{**self.assumed_states(ledger), **groups}", "groups"),
        ("if self.unsure and self.has_adopted:", "if False:"),
        ('record.state == "stop-failed" and record.finding.code != codes.ADOPTED and not self.fenced:', "False:"),
        (
            "elif may_start and (record",
            "elif (record",
            "availability: with an outdated ledger, a node may stop a group that a newer ledger assigns to it",
        ),
        ("if self.fenced: return now", "if False:\n    return now"),
        ("if may_start and group in self._cluster.groups", "if group in self._cluster.groups"),
        ('any(other.state != "stopped" for', "any(other.state in _RUNNING_STATES for"),
        (
            "return record is None or record.state not in _RUNNING_STATES",
            "return record is not None and record.state not in _RUNNING_STATES",
            "equivalent: a node that may start a group assigned to it has created the group's record earlier in "
            "the step",
        ),
        ("if may_have_paused and self.active:", "if False:"),
    ),
    *of(
        "group/exclusive_resources",
        ("replace(ledger.groups.get(name, GroupEntry()), changed=True)", "ledger.groups.get(name, GroupEntry())"),
        ("entry.changed and cluster.digest != ledger.config_digest", "False"),
        ("((entry.epoch or entry.exclusive_resources) and entry.exclusive_resources != group.holds)", "False"),
        ("if cluster.digest != ledger.config_digest:", "if False:"),
        ("if entry.state == OFFLINE and entry.force]", "if False]"),
        ("unheld = set(holds) - forceable", "pass"),
        ("if entry.state == OFFLINE and (entry.changed", "if (entry.changed"),
        ("if entry.changed and agreed and", "if entry.changed and"),
    ),
    *of(
        "lead/operator_requests",
        ("if base_digest not in (ledger.config_digest, request.digest):", "if False:"),
        ("if moved.ok or entry.state not in (STARTING, ONLINE):", "if True:"),
        ("or _refuse_removal(removed_nodes(request.nodes, ledger), ledger)", ""),
        ("if could_start_second_cluster(request, ledger, present):", "if False:"),
    ),
    *of(
        "placement/state_transitions",
        ("if both and name != group.name and (other.state != OFFLINE or other.force):", "if False:"),
        ('report.epoch == entry.epoch and report.state == "stopped"', 'report.state == "stopped"'),
        (
            'report.epoch == entry.epoch and report.state == "stopped"',
            'report.epoch == entry.epoch and report.state in ("stopping", "stopped")',
        ),
        ("force=True", "force=False"),
        ("if report.epoch != entry.epoch:", "if False:"),
        ("and current:", ":", "choice: a stop that is retried would count as failed because of an earlier report"),
        ("epoch=entry.epoch + 1", "epoch=entry.epoch"),
        (
            "state=ONLINE, force=False",
            "state=ONLINE",
            "defence in depth: after an orderly stop the pool is exported, so a forced import makes no difference",
        ),
    ),
    *of(
        "lead/ledger_planner",
        ("if member is None and view.cluster.digest != draft.ledger.config_digest:", "if False:"),
        ("replace(member, joined=False)", "member"),
        (
            "or peer.beat.boot_id != entry.boot_id",
            "",
            "defence in depth: a later boot reports nothing about the groups of an earlier one, unless they are "
            "stopped first",
        ),
        (
            "view.now + _next_plan_delay_s(view, draft)",
            'float("inf")',
            "availability: changes that depend only on time, such as the expiry of a failure, would wait for the "
            "next report",
        ),
        (
            "_SETTLE_BEATS = 2",
            "_SETTLE_BEATS = 0",
            "choice: a new leader would place groups before it has heard all nodes, so not always on their "
            "preferred nodes",
        ),
        (
            "if not member.joined or fencing.is_own_boot",
            "if fencing.is_own_boot",
            "equivalent but for the journal: a node that is already evicted would be evicted again",
        ),
        ("and entry.boot_id != beat.boot_id}", "}"),
        (
            "view.now > view.peers.last_frame_at(node, beat.boot_id) + join.SILENT_BEATS * beat_s",
            "False",
            "choice: a boot that has just fallen silent would be admitted, and evicted again one timeout after its "
            "last frame",
        ),
        ("if join.is_restored(node, beat.boot_id, beat.incarnation, draft.ledger):", "if False:"),
        ("and beat.incarnation > member.incarnation", "and False"),
        ("or any(voters.ARBITER in voter_set for voter_set in voters.active_sets(ledger, {}))", ""),
        ('if report.state != "stopped" and ledger', "if False and ledger"),
        (
            "elif decision is None and view.now < view.peers.unresponsive_at(node, beat.boot_id):",
            "elif decision is None:",
            "equivalent: a node that does not hear the leader is evicted again in the same plan",
        ),
        ("if barred_at is not None or view.now >= deaf_at:", "if barred_at is not None:"),
        (
            "node != view.me and view.now >= view.peers.unresponsive_at",
            "False and view.now >= view.peers.unresponsive_at",
            "speed: a group that is assigned to a node that does not hear the leader is taken from it again two "
            "timeouts later",
        ),
        ("elif current and entry.state == STARTING and group in peer.beat.unfit.objections:", "elif False:"),
        ("if node != view.me and join.is_report_pending(", "if False and join.is_report_pending("),
        ("if group not in view.cluster.groups and entry.state == OFFLINE:", "if False:"),
        (
            "if view.cluster.digest == draft.ledger.config_digest:",
            "if True:",
            "availability: a leader that does not have the newest configuration yet would forget that a new group "
            "is offline",
        ),
        ("if entry.state == ONLINE and entry.owner in draft.vacated:", "if False:"),
        (
            "(peer.beat is None or",
            "(False or",
            "availability: a group may be assigned to a node that has not yet reported its missing prerequisites",
        ),
        ("if refused.fatal and view.now < _placement_allowed_at(view, ledger):", "if False:"),
        (
            "join.leave_cluster(node, refused) if refused.fatal else []",
            "[]",
            "defence in depth: the leader refuses a host with a member's hostid before that host can become the leader",
        ),
    ),
    *of("lead/request_handlers", ("if envelope.id in draft.ledger.recent_requests:", "if False:")),
    *of(
        "node",
        ("effects.insert(0, Store", "effects.append(Store"),
        ("self._following.handle_clock_jump()", ""),
        ("self.voting.handle_clock_jump(now)", ""),
        ("if not self._agent.active and self._fork.is_acknowledged", "if self._fork.is_acknowledged"),
        ("if not self._agent.active and self._fork.is_acknowledged", "if not self._agent.active"),
    ),
    *of(
        "lead/leader_state",
        ("if now > self._awaited.setdefault(node, now) + _MISSED_BEATS * beat_s:", "if False:"),
        (
            "and pending.ledger == after:",
            ":",
            "defence in depth: a leader that is elected again inherits its own proposal, because its voters have "
            "stored it",
        ),
    ),
    *of("recovery/failure_records", ("del learned[obsolete]", "pass")),
    *of(
        "lead/fence_status",
        ("return node, boot_id", 'return node, ""'),
        ("before.is_fenced or event.ok,", "True,"),
        ("FenceStatus(is_fenced=True, at=now, reason=reason)", "FenceStatus(is_fenced=True, reason=reason)"),
        (
            "self.ordered.discard(boot)",
            "pass",
            "choice: fencing that an operator requested would be retried until it succeeds, instead of being "
            "tried once",
        ),
        ("replace(self.statuses[boot], is_fenced=False, reason=reason)", "replace(self.statuses[boot], reason=reason)"),
    ),
    *of(
        "../config/lease_doubts",
        (
            "(node in cluster.fence or node not in cluster.nodes)",
            "node in cluster.fence",
            "blind spot: it needs a leader that was away when a node was added, and that node must die before the "
            "leader learns of it",
        ),
        ('and cluster.recovery.fencing == "required"', "and False"),
    ),
    *of(
        "lead/fencing",
        ("group, node) or proofs.is_fenced(node, boot_id):", "group, node):"),
        (
            "if view.proofs.is_fenced(node, beat.boot_id):",
            "if False:",
            "defence in depth: a fenced boot sends nothing, unless its fence device or the operator was wrong",
        ),
        ("return join.WAIT if unfenced else None", "return None"),
        ("and not join.is_restored(node, beat.boot_id, beat.incarnation, ledger)", ""),
        ("if member.joined:\n    _plan_for_member", "if False:\n    _plan_for_member"),
        ("owned.items() if group not in stopping}", "owned.items()}"),
        ("if lost and (has_ended or view.have_earlier_leases_expired(draft.ledger, node)):", "if lost:"),
        ("if join.is_report_pending(view.now, node, draft.ledger, view.peers, timing):", "if False:"),
        ("if waits and beat is not None and _is_same_or_later_boot(", "if False and _is_same_or_later_boot("),
        (
            "not status.barred and view.now < view.peers.last_frame_at(node, member.boot_id) + timing.timeout_s / 2",
            "not status.barred and False",
        ),
        (
            "if not stopping and (ordered",
            "if (ordered",
            "choice: the fence device would also end a later boot that is still stopping the groups that came "
            "up with it",
        ),
        ("return node == view.me and (own is None or own.boot_id == member.boot_id)", "return node == view.me"),
        (
            "status.at + view.cluster.timing.timeout_s / 2:",
            "status.at:",
            "availability: a frame that was in flight when the host went off refutes its fence device, which is then "
            "asked again",
        ),
        (
            "if status.running or status.is_fenced or any(",
            "if status.running or any(",
            "defence in depth: no caller requests fencing for a fenced boot, and an order ends with its result",
        ),
        ("if status.running or status.is_fenced or any(", "if status.is_fenced or any("),
        (
            "and confirmation is None and not status.is_fenced)):",
            "and confirmation is None)):",
            "defence in depth: the function that calls the fence device also skips a fenced boot",
        ),
    ),
    *of(
        "lead/fence_requests",
        ("if request.boot_id != draft.ledger.members[request.node].boot_id:", "if False:"),
        ("or (node != view.me and is_heard(view, node)):", ":"),
        (
            "if fencing.is_own_boot(view, node, member) or (node != view.me and is_heard(view, node)):",
            "if node == view.me or is_heard(view, node):",
        ),
        ("if early else None", "if False else None"),
        ("if not request.force and would_lose_quorum", "if False and would_lose_quorum"),
        ("if node == view.me:\n    return _refuse", "if False:\n    return _refuse"),
        (
            "> view.now - view.cluster.timing.timeout_s",
            "> view.now - 0.1 * view.cluster.timing.timeout_s",
            "defence in depth: a node that was heard recently is still a member, and a confirmation for a member is "
            "refused too",
        ),
    ),
    *of("placement/scheduler", ("entry.state == OFFLINE and entry.wanted == ONLINE", "entry.wanted == ONLINE")),
    *of("lead/start_and_retry_groups", ("draft.ledger.chosen_alone_by == view.me and", "False and")),
    *of(
        "placement/manual_standbys",
        ("node in group.manual_nodes or group", "group"),
        ("or group.node_sites.get(node) != group.node_sites.get(home)", ""),
        ("entry.origin or entry.owner", "entry.owner"),
    ),
    *of("lead/takeover_requests", ("entry.cause.code in codes.UNPLACED or", "")),
    *of("lead/failback", ("least_s * (1 << again)", "least_s")),
)
