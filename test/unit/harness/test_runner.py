"""test/run counts every kind of failure, selects its tiers by marker, and lets no stage slow a lab."""

import itertools
import re
import signal
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import pytest

from runner import machine, main, seeds, tiers
from runner.results import format_summary, read_junit
from runner.stages import Run, Stage
from source_tree import TOP, list_files

MIXED = """
import pytest

@pytest.fixture
def broken():
    yield
    raise OSError

def test_passes(): pass
def test_fails_twice(broken): assert False
def test_skips(): pytest.skip()
"""
CRASHES_ONCE = """
import os

def test_crashes():
    if not os.path.exists("crashed"):
        os.mkdir("crashed")
        os._exit(1)
    os.mkdir("repeated")
"""
COMPUTES_AND_WAITS = """
import time

def test_computes():
    until = time.process_time() + 0.3
    while time.process_time() < until: pass

def test_waits(): time.sleep(0.3)
"""
SLOW_CLEANUP = """
import os, signal, time, pytest

@pytest.fixture
def server():
    yield
    time.sleep(11)  # longer than xdist waits
    os.mkdir("cleaned")

def test_is_interrupted(server):
    os.killpg(0, signal.SIGINT)
    time.sleep(60)
"""


@pytest.mark.parametrize(
    "source, counts",
    [
        (MIXED, "1 passed, 1 failed, 1 skipped"),
        ("import absent", "0 passed, 1 failed, 0 skipped"),
        ("import os; os._exit(0)", "0 passed, 1 failed, 0 skipped"),
        ("", "0 passed, 1 failed, 0 skipped"),
    ],
    ids=["mixed", "import-error", "no-report", "no-tests"],
)
def test_the_last_line_counts_the_results_of_pytest(tmp_path, monkeypatch, source, counts):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    (tmp_path / "test_it.py").write_text(source)
    run = Run(tmp_path)
    assert not run.execute(Stage("unit", [sys.executable, "-m", "pytest"], is_pytest=True))
    assert format_summary("default", run.results).splitlines()[-1] == f"default: {counts}"


def test_a_later_pass_does_not_hide_a_failure(tmp_path):
    report = tmp_path / "unit.xml"
    report.write_text('<testsuite><testcase name="a"><error/></testcase><testcase name="a"/></testsuite>')
    assert [result.outcome for result in read_junit(report)] == ["failed"]


def test_a_failed_command_counts_as_a_failure_and_shows_its_output(tmp_path, capfd):
    run = Run(tmp_path)
    assert not run.execute(Stage("lint", ["true"]), Stage("types", ["sh", "-c", "echo $((3 + 4)) errors; exit 1"]))
    assert format_summary("full", run.results).endswith("\nFAILED types\nfull: 1 passed, 1 failed, 0 skipped")
    assert "7 errors" in capfd.readouterr().out


def test_an_interrupted_stage_cleans_up_and_no_other_begins(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    run = Run(tmp_path)
    script = "trap 'touch cleaned; exit' INT; kill -TERM $PPID; while :; do sleep 0.1; done"
    previous = signal.signal(signal.SIGTERM, run.note_signal)
    try:
        run.execute(Stage("first", ["sh", "-c", script]))
    finally:
        signal.signal(signal.SIGTERM, previous)
    run.execute(Stage("second", ["touch", "began"]))
    assert [path.name for path in tmp_path.iterdir()] == ["cleaned"]
    assert "FAILED interrupted by SIGTERM" in format_summary("default", run.results)


def test_a_queue_fills_its_slots_and_prints_only_the_output_of_failures(tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(tmp_path)
    run = Run(tmp_path)
    ended = []
    run.listeners.append(lambda name, results: ended.append((name, results[0].outcome)))
    scripts = {
        "long": "until [ -e third ]; do sleep 0.05; done; echo $((1 + 1)) warnings",
        "second": "touch second; echo $((3 + 4)) errors; exit 1",
        "third": "test -e second && touch third",
    }
    run.execute_queue([Stage(name, ["sh", "-c", script]) for name, script in scripts.items()], 2)
    assert sorted(ended) == [("long", "passed"), ("second", "failed"), ("third", "passed")]
    output = capfd.readouterr().out
    assert "7 errors" in output and "2 warnings" not in output


@pytest.mark.slow
def test_results_have_the_processor_time_without_the_waits(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setenv("PYTEST_PLUGINS", "runner.processor_time")
    monkeypatch.setenv("PYTHONPATH", str(TOP / "test"))
    (tmp_path / "test_it.py").write_text(COMPUTES_AND_WAITS)
    run = Run(tmp_path)
    script = "from test_it import *; test_computes()"
    run.execute(Stage("unit", [sys.executable, "-m", "pytest"], True), Stage("seeds", [sys.executable, "-c", script]))
    assert [result.processor_s > 0.25 for result in run.results] == [True, False, True]


@pytest.mark.full
def test_background_stages_take_turns_at_idle_priority_and_their_failures_count(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    run = Run(tmp_path)
    first = "chrt -p $$ > policy; until [ -e seen ]; do sleep 0.05; done; touch ended"
    stages = [Stage("first", ["sh", "-c", first]), Stage("second", ["test", "-e", "ended"]), Stage("third", ["false"])]
    with run.in_background(stages, 1):
        run.execute_queue([Stage("labs", ["sh", "-c", "until [ -s policy ]; do sleep 0.05; done; touch seen"])], 1)
    assert "SCHED_IDLE" in (tmp_path / "policy").read_text()
    assert format_summary("full", run.results).endswith("\nFAILED third\nfull: 3 passed, 1 failed, 0 skipped")


@pytest.mark.full
def test_an_interrupt_ends_the_background_and_starts_none_of_its_other_stages(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    run = Run(tmp_path)
    script = "trap 'touch cleaned; exit' INT; touch began; while :; do sleep 0.1; done"
    with run.in_background([Stage("first", ["sh", "-c", script]), Stage("second", ["touch", "second"])], 1):
        run.execute_queue([Stage("labs", ["sh", "-c", "until [ -e began ]; do sleep 0.05; done"])], 1)
        run.note_signal(signal.SIGINT, None)
    assert (tmp_path / "cleaned").exists() and not (tmp_path / "second").exists()


@pytest.fixture
def run_with_workers(tmp_path, monkeypatch):
    """Return a function that runs a test file as a parallel stage, and returns the summary."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setenv("PYTEST_PLUGINS", "xdist.plugin,runner.workers")
    monkeypatch.setenv("PYTHONPATH", str(TOP / "test"))
    monkeypatch.setattr(tiers, "PYTEST", [sys.executable, "-m", "pytest", "--basetemp=temporary"])

    def run_file(source):
        (tmp_path / "test_it.py").write_text(source)
        run = Run(tmp_path)
        run.execute(tiers.build_pytest_stage("unit", "", ["test_it.py"], 2, []))
        return format_summary("default", run.results)

    return run_file


@pytest.mark.slow
def test_a_test_that_ends_its_worker_is_named_and_not_repeated(run_with_workers, tmp_path):
    summary = run_with_workers(CRASHES_ONCE)
    assert not (tmp_path / "repeated").exists()
    assert summary.endswith("::test_crashes\ndefault: 0 passed, 1 failed, 0 skipped")


@pytest.mark.full
def test_an_interrupted_worker_finishes_a_slow_cleanup(run_with_workers, tmp_path):
    run_with_workers(SLOW_CLEANUP)
    assert (tmp_path / "cleaned").exists()


class Plan(list):
    def execute(self, *stages):
        self.append([stage.name for stage in stages])
        return True


@pytest.mark.parametrize("run_tier", [tiers.run_default, tiers.run_slow])
def test_no_stage_runs_beside_the_labs(monkeypatch, run_tier):
    monkeypatch.setattr(tiers, "find_lab_obstacle", lambda: None)
    plan = Plan()
    run_tier(plan)
    assert [names for names in plan if "labs" in names] == [["labs"]]


def test_without_root_the_default_tier_installs_nothing_and_says_what_it_left_out(monkeypatch, capsys):
    monkeypatch.setattr(tiers, "find_lab_obstacle", lambda: "a lab needs root")
    plan = Plan()
    tiers.run_default(plan)
    assert not {"packages", "labs"} & {name for names in plan for name in names}
    assert "left out the labs" in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.parametrize(
    "path, purpose",
    [
        ("unit/test_text.py", "unit"),
        (
            "lab/tasks/test_readme.py::test_the_readme_leads_from_a_checkout_to_a_failover_and_an_upgrade[whole]",
            "smoke",
        ),
        ("lab/machines/test_bmc.py", "test"),
    ],
)
def test_selected_tests_ask_only_for_their_own_packages(tmp_path, path, purpose):
    needs = tmp_path / "needs"
    argv = [sys.executable, "-m", "pytest", "--collect-only", f"--write-needs={needs}", f"test/{path}"]
    subprocess.run(argv, cwd=TOP, check=True)
    assert needs.read_text() == purpose


def test_an_archive_lists_its_files_without_the_ignored_ones(tmp_path):
    (tmp_path / ".gitignore").write_text((TOP / ".gitignore").read_text())
    for name in ("pkg/build", "build/site", "lib/__pycache__/a.pyc", "lib/a.egg-info/PKG-INFO", ".venv/bin/pip"):
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).touch()
    assert list_files(tmp_path) == [Path(".gitignore"), Path("pkg/build")]


@pytest.fixture
def plan_stages(tmp_path, monkeypatch):
    """Return a function that returns the stages of a command line by name, or exits if pytest would run alone."""
    stages = {}
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(main, "signal", Mock())
    monkeypatch.setattr(tiers, "find_lab_obstacle", lambda: None)
    monkeypatch.setattr(main, "find_lab_obstacle", lambda: None)
    monkeypatch.setattr(main, "run_pytest_alone", sys.exit)
    monkeypatch.setattr(Run, "execute", lambda _, *given: [stages.setdefault(each.name, each) for each in given])
    monkeypatch.setattr(Run, "_drain", lambda *_: None)

    def plan(line):
        stages.clear()
        monkeypatch.setenv("PYTHONPATH", "")
        monkeypatch.setattr(sys, "argv", ["test/run", *line.split()])
        main.main()
        return stages

    return plan


@pytest.mark.parametrize("line", ["-v", "-x", "-q", "-xvs", "--tb short --maxfail=2", "--shuffle 3 -rs"])
def test_options_that_select_no_tests_keep_the_default_tier(plan_stages, line):
    stages = plan_stages(line)
    assert " ".join(stages["unit"].argv).endswith(f"-m not full and not slow {line}")
    assert " ".join(stages["labs"].argv).endswith(f"-m smoke and not slow {line}")
    assert (stages["unit"].paths, stages["labs"].paths) == (["test/unit"], ["test/lab"])
    assert not stages["labs"].may_be_empty
    assert stages["unit"].argv.count("-q") == (0 if "v" in line else 1)


@pytest.mark.parametrize("line", ["-v test/unit", "-x -k votes", "-vkx", "-m smoke", "--lf", "-rs test", "--quik"])
def test_other_arguments_run_pytest_alone(plan_stages, line):
    with pytest.raises(SystemExit) as ended:
        plan_stages(line)
    assert ended.value.code == line.split()


def test_ci_runs_every_test_that_is_not_only_in_the_full_tier_once(plan_stages):
    tier_options = re.findall(r'(?m)^bash "\$run"(.*) \|\| ', (TOP / ".ci/run").read_text())
    expressions = {"unit": [], "labs": []}
    tier_options.remove(" --python 3.13 --unit")
    assert {name: stage.argv[-1] for name, stage in plan_stages("--unit").items()} == {"unit": "not full and not slow"}
    for options in tier_options:
        stages = plan_stages(options)
        for name, found in expressions.items():
            found.append(stages[name].argv[-1])
    for full, slow, smoke in itertools.product([False, True], repeat=3):
        markers = {"full": full, "slow": slow, "smoke": smoke}
        counts = {name: sum(eval(one, {}, markers) for one in found) for name, found in expressions.items()}
        assert counts == {"unit": not full, "labs": smoke}


def test_a_path_narrows_the_quick_tier_and_an_empty_selection_fails(plan_stages):
    stage = plan_stages("--quick test/unit/config")["unit"]
    assert [word for word in (*stage.argv, *stage.paths) if word.startswith("test/")] == ["test/unit/config"]
    assert not stage.may_be_empty


@pytest.mark.parametrize(
    "line, remedy",
    [
        ("--part 2/6", "test/run --full --part 2/6"),
        ("--quick --part 1/1", "--part needs --full"),
        ("--full --new-seeds", "not allowed with"),
        ("--slow test/unit", "leave it out"),
        ("--slow ./test/unit", "leave it out"),
        pytest.param(f"--full {TOP}/test/lab", "leave it out", id="absolute path"),
        ("--new-seeds -x", "leave out '-x'"),
        ("--rerun", "test/run --full --rerun"),
        ("--merge -v", "leave out '-v'"),
        ("--full --part 0/6", "from 1/6 to 6/6"),
        ("--full --part 7/6", "from 1/6 to 6/6"),
        ("--full --part 1/0", "from 1 to 100"),
        ("--full --part 1/101", "from 1 to 100"),
        *((f"--full --part={text}", "such as 2/6") for text in ("", "2", "a/b", "-1/6", "1/2/3", "1.5/6")),
    ],
)
def test_a_wrong_part_or_combination_is_refused_with_the_remedy(plan_stages, capsys, line, remedy):
    with pytest.raises(SystemExit) as ended:
        plan_stages(line)
    assert ended.value.code == 2 and remedy in capsys.readouterr().err


def test_the_slow_tier_fails_if_no_stage_has_a_test(plan_stages, capsys):
    plan_stages("--slow -k misspelt")
    assert "FAILED no test was selected" in capsys.readouterr().out


def test_a_part_has_its_own_reports_and_names_itself_in_the_summary(plan_stages, capsys):
    plan_stages("--full --part 2/6")
    assert Path("build/test/part-2-of-6").is_dir()
    assert capsys.readouterr().out.splitlines()[-1].startswith("full 2/6: ")


@pytest.mark.parametrize("status", [0, 1])
def test_new_seeds_keep_the_output_of_the_stages_that_find_a_fault(tmp_path, monkeypatch, status):
    stages = [Stage("client", ["sh", "-c", f"echo seed $((3 + 4)); exit {status}"]), Stage("other", ["echo", "passed"])]
    monkeypatch.setattr(seeds, "build_search_stages", lambda part, first: stages)
    findings = tmp_path / "findings.txt"
    findings.write_text("of an earlier run")
    seeds.run_new_seeds(Run(tmp_path))
    assert findings.exists() == bool(status)
    if status:
        assert findings.read_text().splitlines()[1:] == ["seed 7"]


def test_another_python_runs_no_lab(monkeypatch):
    monkeypatch.setattr(sys, "prefix", str(machine.OTHER_PYTHONS / "1"))
    assert "--python" in machine.find_lab_obstacle.__wrapped__()


@pytest.mark.slow
def test_only_the_full_tier_requires_the_translation_and_it_needs_no_packages(tmp_path):
    needs = tmp_path / "needs"
    argv = [sys.executable, "-m", "pytest", "--collect-only", f"--write-needs={needs}", "-m", "full"]
    listed = subprocess.check_output([*argv, "test/unit/language/test_catalogue.py"], cwd=TOP, text=True)
    assert "test_catalogue_is_current_and_complete" in listed
    assert needs.read_text() == "unit"
