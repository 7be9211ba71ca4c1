"""What is done about ill resources and about stops that are held up: by the owner, by the leader, in the ledger."""

from simulation.mutations.mutation import Mutation, of

ILLS = of(
    "group/ills",
    ("and len(young) < steps.restarts", ""),
    ("if now < at + steps.restart_window_s]", "if now < at + 0.5 * steps.restart_window_s]"),
    (
        "and group.name not in self._busy:",
        "and True:",
        "blind spot: no simulated group has two resources of which neither needs the other",
    ),
    (
        "may_restart and group.name",
        "group.name",
        "defence in depth: a start method waits for the lease that its host is about to have, and else the "
        "restart fails",
    ),
    (
        "if one.name in ills and not needed(group, one).intersection(ills)]",
        "if one.name in ills]",
        "choice: what an ill resource needs is cured first, which may spare it a restart",
    ),
    ("exhausted or waits or may", "True"),
)
RELIEF = of(
    "lead/relief",
    ("if moved >= steps.moves:", "if False:"),
    ("if resource and too:", "if False:"),
    ("target = next((node for node, why in against if why is None), None)", "target = others[0]"),
    ("        because = _cost_of_reset(view, draft, group, entry, nodes)\n", ""),
    (
        '(report.epoch, report.state) != (entry.epoch, "online")',
        'report.state != "online"',
        "equivalent: a group is online by a report of its epoch, and no heartbeat from before that is taken later",
    ),
)
RECOVERY = of(
    "group/recovery",
    (
        "return [one.node for one in reversed(entry.failures) if one.ran and one.count == 1 and one.node in "
        "group.nodes]",
        "return []",
    ),
    (
        "if one.ran and one.count == 1 and",
        "if one.ran and",
        "defence in depth: where a start has failed since, the group was not online when it failed last",
    ),
)
STOPS = (
    *of(
        "group/agent",
        ("        if event.kept:\n", "        if False:\n"),
        (
            "if event.kept and not one.gentle:",
            "if False:",
            "defence in depth: the daemon and the simulated SMF report the end of the newest order of a group only",
        ),
        ("and not (one.state == KEPT and entry.gentle)", ""),
        (
            " or (one.gentle and not entry.gentle)",
            "",
            "availability: a stop at any price would begin when the gentle one is over that is under way",
        ),
        ("one.state not in _UP and not one.gentle", "one.state not in _UP"),
        ("Deactivate(group, epoch, why, gentle, cause)", "Deactivate(group, epoch, why, False, cause)"),
    ),
    *of(
        "group/moves",
        ('if current and entry.state == STOPPING and entry.gentle and report.state == "kept":', "if False:"),
        (
            'if current and entry.state == STOPPING and entry.gentle and report.state == "kept":',
            'if entry.state == STOPPING and report.state == "kept":',
        ),
    ),
    *of("group/permits", (" and not (entry.state == STOPPING and entry.gentle)", "")),
)

MUTATIONS: tuple[Mutation, ...] = (*ILLS, *RELIEF, *RECOVERY, *STOPS)
