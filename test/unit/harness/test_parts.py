"""The parts of the full tier take about the same time, and together run every test, seed and check once."""

import functools
import json
from collections import Counter
from contextlib import nullcontext
from pathlib import Path

import pytest

from runner import durations, full_tier, seeds
from runner.full_tier import Kind
from runner.merged_report import MergeError, PartReport
from runner.parts import MAX_PARTS, WHOLE, Part
from runner.results import Result
from source_tree import TOP


def list_parts(count):
    return Part(1, count).list_all()


def list_work(part):
    """Return each file or command of a part."""
    planned = full_tier.plan_stages(part, [])
    return [name for stages in planned.values() for stage in stages for name in stage.paths or [stage.name]]


def list_seeds(stages):
    for stage in stages:
        options = dict(zip(stage.argv, stage.argv[1:]))
        if "--seed" in options:
            numbers = range(int(options["--seed"]), int(options["--seed"]) + int(options["--seeds"]))
        else:
            first, last = map(int, options["--seeds"].split(":"))
            numbers = range(first, last + 1)
        yield from ((stage.name.split("-")[1], number) for number in numbers)


@pytest.mark.parametrize("count", [1, 2, 6, pytest.param(MAX_PARTS, marks=pytest.mark.full)])
def test_the_parts_run_everything_once(monkeypatch, count):
    monkeypatch.setattr(durations, "guess_cost", functools.cache(durations.guess_cost))
    monkeypatch.setattr(full_tier, "classify_file", functools.cache(full_tier.classify_file))
    files = [str(path.relative_to(TOP)) for path in TOP.glob("test/**/test_*.py") if path.parent.name != "openzfs"]
    commands = ["lint", "format", "types", "simulation", *(f"seeds-{judge}" for judge in seeds.SEARCHED)]
    assert Counter(name for part in list_parts(count) for name in list_work(part)) == Counter(files + commands)


def test_only_tests_in_virtual_time_run_beside_the_labs_and_the_claims_run_alone():
    class Plan(list):
        def execute(self, stage):
            return True

        def execute_queue(self, stages, slots):
            self.append(({file for stage in stages for file in stage.paths}, slots))

        def in_background(self, stages, slots):
            return nullcontext(self.execute_queue(stages, slots))

    plan = Plan()
    full_tier.run_full(plan, full_tier.plan_stages(WHOLE, []))
    (background, _), (labs, lab_slots), claims, (unit, _) = plan
    assert claims == ({"test/lab/claims/test_claims.py"}, 1) and lab_slots == 2 * full_tier.CORES
    assert {file.split("/")[1] for file in labs} == {"lab", "conformance"}
    assert {"test/model/test_model.py", "test/unit/scenarios/test_retries.py"} <= background
    assert "test/unit/resource/application/test_real_servers.py" in unit


def test_stages_have_their_own_names_and_the_longest_begin_first():
    planned = full_tier.plan_stages(WHOLE, [])
    names = [stage.name for stages in planned.values() for stage in stages]
    costs = [sum(durations.estimate_costs(stage.paths).values()) for stage in planned[Kind.LABS]]
    assert len(set(names)) == len(names) and costs == sorted(costs, reverse=True)


def test_short_files_share_a_process():
    costs = {"a": 40, "b": 600, "c": 30, "d": 1}
    assert list(full_tier.group_files(costs)) == [["b"], ["a", "c"], ["d"]]


def test_the_parts_of_a_search_share_its_seeds_on_any_machines(monkeypatch):
    found = Counter()
    for part in list_parts(6):
        monkeypatch.setattr(seeds, "CORES", part.number)
        found.update(list_seeds(seeds.build_search_stages(part, 1000)))
    assert found == Counter((judge, 1000 + seed) for judge, count in seeds.SEARCHED.items() for seed in range(count))
    assert Counter(judge for judge, _ in list_seeds(seeds.build_fixed_seed_stages())) == dict.fromkeys(
        seeds.SEARCHED, 15
    )


def test_files_are_divided_by_duration_whatever_their_order():
    labs = {"a": 10, "b": 10, "c": 20, "d": 20, "long": 60}
    for costs in (labs, dict(reversed(labs.items()))):
        assert [part.select_files({"labs": costs})["labs"] for part in list_parts(3)] == [
            {"long"},
            {"a", "c"},
            {"b", "d"},
        ]


def test_the_longest_files_of_two_kinds_go_to_different_parts():
    costs = {"long": 100, "short": 1}
    assert Part(1, 2).select_files({"labs": costs, "models": costs}) == {"labs": {"long"}, "models": {"short"}}


LAB = "test/lab/test_a.py"
UNIT = "test/unit/test_b.py"


@pytest.fixture
def checkout(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(durations, "TOP", tmp_path)
    monkeypatch.setattr(durations, "TABLE", tmp_path / "durations.json")
    durations.TABLE.write_text("{}")
    for file in map(Path, (LAB, UNIT)):
        file.parent.mkdir(parents=True)
        file.write_text("def test_a(): pass\ndef test_b(): pass\n")


def record(*results, has_all_tests=True):
    PartReport(WHOLE, "commit", has_all_tests, ["stage"], {"stage": list(results)}).write(Path())
    durations.record_costs([Path()])
    return json.loads(durations.TABLE.read_text())


def test_a_lab_costs_its_duration_and_anything_else_its_processor_time(checkout):
    names = [f"{LAB}::test_a", f"{LAB}::test_b", f"{UNIT}::test_a", "seeds-client"]
    assert record(*(Result(name, "passed", 20, 3) for name in names)) == {LAB: 40, UNIT: 3, "seeds-client": 3}


def test_recording_keeps_other_files_and_forgets_deleted_ones(checkout):
    durations.TABLE.write_text(json.dumps({LAB: 7, UNIT: 8, "test/test_gone.py": 9, "types": 10}))
    assert record(Result(f"{LAB}::test_a", "passed", 30)) == {LAB: 30, UNIT: 8, "types": 10}


def test_a_failed_or_partial_run_changes_no_record(checkout):
    assert record(Result(f"{LAB}::test_a", "passed", 5), Result(f"{LAB}::test_b", "failed", 600)) == {}
    with pytest.raises(MergeError, match="left out tests"):
        record(Result(f"{LAB}::test_a", "passed", 5), has_all_tests=False)


def test_a_file_without_a_record_is_estimated_by_its_kind(checkout):
    costs = durations.estimate_costs([LAB, UNIT])
    assert costs[LAB] > 10 * costs[UNIT] > 0
