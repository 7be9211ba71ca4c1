"""Every resource type keeps the same promises. cases.py has the claims, and subjects/ describes the types.

The first test of a batch runs all the selected cases of that batch, and the other tests only report their results.
"""

import functools
import traceback

import pytest

from lab.claims.cases import CASES, Case
from lab.claims.cluster import run_cluster
from lab.claims.rounds import run_rounds
from lab.claims.subject import Subject
from lab.claims.subjects.catalogue import SUBJECTS

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]
#: The most subjects in one cluster. More would only wait for the processors.
BATCH_SIZE = 10
#: The slow tier has time for one small batch on a slow machine. The full tier has all subjects.
IN_SLOW_TIER = ("exec-server", "floating-ip", "zpool")


def list_parameters() -> list:
    return [
        pytest.param(
            subject,
            case,
            id=f"{subject.name}-{case.name}",
            marks=[pytest.mark.smoke, pytest.mark.slow] if subject.name in IN_SLOW_TIER else [],
        )
        for subject in SUBJECTS
        for case in CASES
        if not case.find_exemption(subject)
    ]


def divide_selection(session: pytest.Session) -> list[list[tuple[Subject, Case]]]:
    """Return the selected pairs of a subject and a case, in batches of even size."""
    items = [item for item in session.items if getattr(item, "function", None) is test_claim]
    pairs = [(item.callspec.params["subject"], item.callspec.params["case"]) for item in items]
    names = [subject.name for subject in SUBJECTS if any(subject is selected for selected, _ in pairs)]
    count = -(-len(names) // BATCH_SIZE)
    return [[pair for pair in pairs if names.index(pair[0].name) * count // len(names) == n] for n in range(count)]


@functools.cache
def run_batch(session: pytest.Session, number: int) -> dict[tuple[str, str], str | None]:
    """This is no fixture, because a failed test would discard the results of the others (lab/isolation.py)."""
    batch = divide_selection(session)[number]
    run_release = functools.partial(run_cluster, release=session.config.getoption("--release"))
    try:
        return run_rounds(CASES, batch, run_release, functools.partial(print, flush=True))
    except Exception:  # noqa: BLE001 (each test of the batch reports it)
        traceback.print_exc()
        return {
            (subject.name, case.name): f"the cluster has failed: {traceback.format_exc()}" for subject, case in batch
        }


@pytest.mark.parametrize(("subject", "case"), list_parameters())
def test_claim(request: pytest.FixtureRequest, subject: Subject, case: Case) -> None:
    batches = divide_selection(request.session)
    number = next(number for number, batch in enumerate(batches) if (subject, case) in batch)
    failure = run_batch(request.session, number)[subject.name, case.name]
    if failure:
        pytest.fail(f"{failure}\n---- the claim\n{case.claim.value}", pytrace=False)
