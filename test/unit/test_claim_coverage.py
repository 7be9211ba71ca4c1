"""The lab's suite of claims (test/lab/claims) leaves out no resource type and no claim."""

import dataclasses
import subprocess
import sys
from pathlib import Path

import pytest

from lab.claims.cases import CASES, Claim
from lab.claims.subject import NotApplicable, Subject
from lab.claims.subjects.catalogue import SUBJECTS
from sundog import resource

TYPES = sorted(path.stem.replace("_", "-") for path in Path(resource.__file__).parent.glob("[a-z]*.py"))
EACH_SUBJECT = pytest.mark.parametrize("subject", SUBJECTS, ids=lambda subject: subject.name)


@pytest.mark.parametrize("type_name", TYPES)
def test_type_has_a_description(type_name: str) -> None:
    assert type_name in {subject.type for subject in SUBJECTS}, "describe it in test/lab/claims/subjects"


def test_every_claim_has_a_case() -> None:
    assert {case.claim for case in CASES} == set(Claim)


@EACH_SUBJECT
def test_name_of_a_description_begins_with_its_type(subject: Subject) -> None:
    assert f"{subject.name}-".startswith(f"{subject.type}-")


@EACH_SUBJECT
def test_description_has_what_each_case_needs_or_a_reason(subject: Subject) -> None:
    for case in CASES:
        exemption = case.find_exemption(subject)
        if exemption:
            assert exemption.reason.strip(), f"{case.name} is left out without a reason"
        elif case.needs:
            assert getattr(subject, case.needs), f"{case.name} needs {case.needs}, or NotApplicable with a reason"
    assert set(subject.exemptions) <= {case.name for case in CASES}
    assert all(isinstance(exemption, NotApplicable) for exemption in subject.exemptions.values())


def test_a_description_cannot_omit_what_a_case_needs() -> None:
    fields = dataclasses.fields(Subject)
    required = {field.name for field in fields if field.default is field.default_factory is dataclasses.MISSING}
    assert {case.needs for case in CASES if case.needs} <= required


def test_script_for_real_hosts_needs_only_the_standard_library() -> None:
    script = Path(__file__).parents[1] / "real-claims"
    listed = subprocess.check_output([sys.executable, "-E", "-S", script, "--list", "exec"], text=True)
    assert {line.split()[0] for line in listed.splitlines()} == {"exec-server", "exec-oneshot"}
