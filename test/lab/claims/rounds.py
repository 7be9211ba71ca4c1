"""Takes several subjects through their cases on one cluster.

In a *round*, the subjects go through one case side by side, each in a thread, so that they share its waits. The groups
are then restored. The cluster is built anew only if that fails, or a host was reset.
"""

import inspect
import time
import traceback
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack
from functools import partial
from typing import Any

from lab.claims.cases import Case, Steps
from lab.claims.group_operator import Operator
from lab.claims.hosts import Hosts
from lab.claims.subject import Subject

_DONE = object()


class Round:
    def __init__(self, cluster: Hosts, operators: Sequence[Operator]) -> None:
        self.cluster = cluster
        self.operators = operators
        #: The first error of each subject that has failed, with the evidence.
        self.failures: dict[str, str] = {}

    def _run_all(self, operators: Iterable[Operator], step: Callable[[Operator], Any]) -> dict[Operator, Any]:
        """Run a step for each operator, side by side. Return the results of those that have not failed."""
        results = {}

        def run_step(operator: Operator) -> None:
            try:
                results[operator] = step(operator)
            except Exception as error:  # noqa: BLE001 (it fails only this subject)
                text = str(error) if isinstance(error, AssertionError) else traceback.format_exc()
                if operator.group not in self.failures:
                    self.failures[operator.group] = f"{text}\n{operator.describe()}"

        threads = ThreadPoolExecutor(len(self.operators))
        try:
            list(threads.map(run_step, operators))
        finally:
            threads.shutdown(wait=False)  # after an interrupt, the removal of the cluster ends the steps
        return results

    def run_case(self, case: Case, names: Sequence[str]) -> None:
        def take_steps(operator: Operator) -> Steps:
            if inspect.isgeneratorfunction(case.run):
                yield from case.run(operator)
            else:
                case.run(operator)
            operator.expect_no_reset()
            operator.expect_no_double_run()

        for operator in self.operators:
            operator.begin_case()
        steps = {operator: take_steps(operator) for operator in self.operators if operator.group in names}
        while steps:
            events = self._run_all(steps, partial(lambda steps, operator: next(steps[operator], _DONE), steps))
            steps = {operator: steps[operator] for operator, event in events.items() if event is not _DONE}
            for event in set(events.values()) - {None, _DONE}:
                event(self.cluster)

    def restore(self) -> bool:
        """Restore all groups. Return whether the cluster is fit for another round."""
        if self.cluster.list_reset_nodes():
            return False
        self.cluster.power_on()
        return len(self._run_all(self.operators, Operator.restore)) == len(self.operators)


def run_rounds(
    cases: Sequence[Case],
    selection: Sequence[tuple[Subject, Case]],
    run_cluster: Callable[[Sequence[Subject]], AbstractContextManager[Hosts]],
    report: Callable[[str], None],
) -> dict[tuple[str, str], str | None]:
    """Run the selected cases in the order of `cases`.

    Return the failure of each, or None, by the names of its subject and its case.
    """
    outcomes: dict[tuple[str, str], str | None] = {}
    unusable: dict[str, str] = {}
    operators: list[Operator] = []
    with ExitStack() as lab:
        for case in cases:
            names = [subject.name for subject, selected in selection if selected is case]
            began_at = time.monotonic()
            while not operators and set(names) - set(unusable):
                lab.close()
                pending = {
                    subject.name: subject
                    for subject, selected in selection
                    if (subject.name, selected.name) not in outcomes and subject.name not in unusable
                }
                cluster = lab.enter_context(run_cluster(list(pending.values())))
                first = Round(cluster, [Operator(cluster, subject) for subject in pending.values()])
                operators = list(first.operators) if first.restore() else []
                assert operators or first.failures, "a host was reset during the first start"
                unusable.update({name: f"before the first case: {text}" for name, text in first.failures.items()})
                for name, text in first.failures.items():
                    report(f"==== {name} has failed before the first case: {text}")
                report(f"the cluster has started in {time.monotonic() - began_at:.0f} s")
            failures = dict(unusable)
            if set(names) - set(unusable):
                current = Round(cluster, operators)
                current.run_case(case, names)
                if not current.restore():
                    operators = []
                failures.update(current.failures)
                for name, text in current.failures.items():  # a time limit may end the run before its summary
                    report(f"==== {name} has failed {case.name}: {text}")
                report(f"{case.name}: {time.monotonic() - began_at:.0f} s; failed: {sorted(current.failures)}")
                # A group that took no part must not have suffered either.
                for bystander in set(current.failures) - set(names):
                    failures.setdefault(names[0], f"the group {bystander} has suffered: {failures[bystander]}")
            outcomes.update({(name, case.name): failures.get(name) for name in names})
    return outcomes
