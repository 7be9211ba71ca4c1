"""The parts of the full tier take about the same time, and together run every test, seed and check once."""

import functools
import json
import sys
from collections import Counter
from contextlib import nullcontext
from pathlib import Path

import pytest

from runner import durations, tiers
from runner.parts import MAX_PARTS, WHOLE, Part
from runner.stages import Run, Stage
from source_tree import TOP


class Plan(list):
    def execute(self, *stages):
        self.extend(stages)
        return True

    def in_background(self, stages, slots):
        return nullcontext(self.extend(stages))


def list_parts(count):
    return Part(1, count).list_all()


def list_work(part):
    """Return each file, seed or command of a part with its stage."""
    plan = Plan()
    tiers.run_full(plan, [], part)
    assert plan[0].name == "packages"
    return list_work_of_stages(plan[1:])


def list_work_of_stages(stages):
    for stage in stages:
        options = dict(zip(stage.argv, stage.argv[1:]))
        if stage.is_pytest:
            work = tiers.list_test_files(stage)
        elif "--seed" in options:
            work = range(int(options["--seed"]), int(options["--seed"]) + int(options["--seeds"]))
        elif "--seeds" in options:
            first, last = map(int, options["--seeds"].split(":"))
            work = range(first, last + 1)
        else:
            work = [tuple(stage.argv)]
        assert work, stage.name
        yield from ((stage.name.rstrip("-0123456789"), piece) for piece in work)


@pytest.mark.parametrize("count", [2, 6, pytest.param(MAX_PARTS, marks=pytest.mark.full)])
def test_the_parts_run_everything_once_even_on_different_machines(monkeypatch, count):
    monkeypatch.setattr(durations, "estimate_file", functools.cache(durations.estimate_file))
    done = Counter()
    for part in list_parts(count):
        monkeypatch.setattr(tiers, "CORES", part.number % 6 + 1)
        done.update(list_work(part))
    assert done == Counter(set(list_work(WHOLE)))
    files = {str(path.relative_to(TOP)) for path in TOP.glob("test/**/test_*.py") if path.parent.name != "openzfs"}
    assert files <= {piece for _, piece in done}


def test_new_seeds_are_as_many_as_the_fixed_ones_and_run_alone(tmp_path, monkeypatch):
    monkeypatch.setattr(tiers, "find_lab_obstacle", lambda: "a lab needs root")
    plan = Plan()
    plan.reports = tmp_path
    tiers.run_new_seeds(plan, Part(2, 6))
    new = set(list_work_of_stages(plan))
    fixed = {work for work in list_work(Part(2, 6)) if isinstance(work[1], int)}
    assert len(new) == len(fixed) > 0 and not new & fixed
    assert fixed <= set(list_work(Part(2, 6)))


def test_files_are_divided_by_duration_whatever_their_order():
    labs = {"a": 10, "b": 10, "c": 20, "d": 20, "long": 60}
    for costs in (labs, dict(reversed(labs.items()))):
        assert [part.select_files({"labs": costs})["labs"] for part in list_parts(3)] == [
            {"long"},
            {"a", "c"},
            {"b", "d"},
        ]


def test_the_longest_files_of_two_stages_go_to_different_parts():
    costs = {"long": 100, "short": 1}
    assert Part(1, 2).select_files({"labs": costs, "models": costs}) == {"labs": {"long"}, "models": {"short"}}


@pytest.fixture
def checkout(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(tiers, "TOP", tmp_path)
    monkeypatch.setattr(durations, "TOP", tmp_path)
    monkeypatch.setattr(durations, "TABLE", tmp_path / "durations.json")
    durations.TABLE.write_text("{}")
    Path("lab").mkdir()
    for name, count in {"lab/test_a.py": 2, "lab/test_b.py": 3, "test_c.py": 1}.items():
        Path(name).write_text("".join(f"def test_{number}(): pass\n" for number in range(count)))


def test_pytest_runs_only_the_files_of_its_part(checkout, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    stage = Stage("labs", [sys.executable, "-m", "pytest"], is_pytest=True, paths=["lab", "test_c.py"])
    run = Run(Path("reports"))
    for part in list_parts(2):
        assert run.execute(*tiers.narrow_stages([stage], part))
    assert len(run.results) == len({result.name for result in run.results}) == 6


def write_report(stage, file, *seconds, body=""):
    cases = (
        f'<testcase file="{file}" name="test_{number}[x]" time="{time}">{body}</testcase>'
        for number, time in enumerate(seconds)
    )
    report = Path(f"{stage}.xml")
    report.write_text(f"<testsuite>{''.join(cases)}</testsuite>")
    return report


def test_a_record_replaces_the_estimate_of_its_own_file_only(checkout):
    before = durations.estimate_durations("labs", ["lab/test_a.py", "lab/test_b.py"])
    report = write_report("labs", "lab/test_a.py", 5, 35)
    durations.record_durations([report, report])
    assert durations.estimate_durations("labs", before) == {**before, "lab/test_a.py": 40}


def test_recording_keeps_other_files_and_stages_and_forgets_deleted_files(checkout):
    durations.TABLE.write_text(json.dumps({"labs": {"lab/test_a.py": 7, "test_c.py": 8, "test_gone.py": 9}}))
    durations.record_durations([write_report("unit", "test_c.py", 0.2)])
    durations.record_durations([write_report("labs", "test_c.py", 30)])
    expected = {"labs": {"lab/test_a.py": 7, "test_c.py": 30}, "unit": {"test_c.py": 0.2}}
    assert json.loads(durations.TABLE.read_text()) == expected


@pytest.mark.parametrize("seconds, body", [([1], ""), ([600, 1], "<failure/>"), ([0, 0], "<skipped/>")])
def test_an_interrupted_failed_or_skipped_file_keeps_its_record(checkout, seconds, body):
    durations.record_durations([write_report("labs", "lab/test_a.py", 5, 35)])
    assert durations.record_durations([write_report("labs", "lab/test_a.py", *seconds, body=body)]) == ["lab/test_a.py"]
    assert durations.estimate_durations("labs", ["lab/test_a.py"]) == {"lab/test_a.py": 40}


def test_a_report_must_have_the_name_of_a_stage(checkout):
    assert durations.SECONDS_PER_TEST.keys() == {stage.name for stage in tiers.build_full_pytest_stages([])}
    with pytest.raises(ValueError, match="results.xml"):
        durations.record_durations([write_report("results", "test_c.py", 1)])


def test_a_file_without_a_record_is_estimated_by_its_kind(checkout):
    def estimate(stage, directory, header=""):
        file = Path("test", directory, "test_new.py")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f"{header}\ndef test_a(): pass\ndef test_b(): pass\n")
        return durations.estimate_durations(stage, [str(file)])[str(file)]

    assert estimate("labs", "lab") > estimate("labs", "conformance") > estimate("unit", "unit")
    assert estimate("unit", "unit", "pytestmark = pytest.mark.slow") > estimate("unit", "unit")
    headers = ["", "@pytest.mark.full", "pytestmark = [\n    pytest.mark.full,\n]"]
    unmarked, one_marked, all_marked = (estimate("servers", "unit", header) for header in headers)
    assert unmarked < one_marked < all_marked
