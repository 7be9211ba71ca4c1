"""Mutations of the guards of replicated groups (rules 17 to 21)."""

from simulation.mutations.mutation import Mutation, of

MUTATIONS: tuple[Mutation, ...] = (
    *of(
        "leader_handlers",
        ("if not self._is_loss_bounded(node, beat.replicas, beat.groups):", "if False:"),
        ("if not self._is_own_loss_bounded(now):", "if False:"),
    ),
    *of(
        "replica/lag_bound",
        ("return lag_s / _SLOWEST_CLOCK + lease_s", "return lag_s"),
        ("(is_starting or standby in entry.replica.carried)", "True"),
    ),
    *of(
        "lead/replica_standbys",
        ("if draft.ledger.is_detached(record.source, entry.boot_id):", "if False:"),
        ("ledger.wait_s(timing, record.source)", "timing.timeout_s"),
    ),
    *of(
        "replica/data_placement",
        ("if node in record.in_step and not is_source_able:", "if not is_source_able:"),
        (
            "return sorted(order, key=lambda node: (record.keeper_of(node) != record.source, "
            "not record.has_every_write(node)))",
            "return order",
        ),
    ),
    *of("placement/scheduler", ("or data_placement.awaits_final(entry, node)", "")),
    *of(
        "lead/replica_records",
        ("record = replace(record, in_step=())", "pass"),
        ("new.max_loss_of(node) < record.max_loss_of(node)", "False"),
    ),
    *of(
        "replica/local_replica",
        ("if acknowledged.epoch == self._entry.epoch else", "if True else"),
        ("return taken_at is None or taken_at < min(since, now - timeout_s)", "return False"),
        ("and status.copy_read_at >= final.began_at", ""),
        ("return replicas.SOURCE if has_taken_over else replicas.NO_ROLE", "return replicas.SOURCE"),
    ),
    *of(
        "replica/copy_comparison",
        ("if unreported_nodes(nodes, copies):", "if False:"),
        ("if len(used) != 1:", "if not used:"),
        ("if newest.round and any(copies[node].state == MISSING for node in nodes):", "if False:"),
        ("if all(copies[node].round in history for node in holders) else", "if True else"),
    ),
    *of("lead/forced_quorum", ("forgotten_copies.after_forced_quorum(entry, runs_on, ledger.members)", "entry")),
    *of("lead/ledger_planner", ("draft.ledger = forgotten_copies.without_copies_of(node, draft.ledger)", "pass")),
)
