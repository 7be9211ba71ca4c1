"""test/run --merge passes only if every part of the full tier has passed, in full and on the same commit."""

import shutil
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import pytest

from runner import main, merged_report
from runner.results import Result
from runner.stages import Stage


def git(*arguments):
    subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *arguments], check=True)


def commit_again():
    git("commit", "-q", "--allow-empty", "-m", "Change nothing")


@pytest.fixture
def run(tmp_path, monkeypatch, capsys):
    """Return a function that runs test/run in a new checkout. Of a part's two stages, the first has `outcome`."""
    if not shutil.which("git"):
        pytest.skip("git is not installed")
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("PYTEST_ADDOPTS", raising=False)
    monkeypatch.setattr(merged_report, "TOP", tmp_path)
    monkeypatch.setattr(main, "signal", Mock())
    monkeypatch.setattr(main, "find_lab_obstacle", lambda: None)
    Path(".gitignore").write_text("/build/\n")
    git("init", "-q")
    git("add", ".")
    commit_again()

    def plan_part(part, options):
        return {"any": [Stage(name, []) for name in (f"test_{part.number}", f"other_{part.number}")]}

    def run_line(line, outcome="passed", meanwhile=lambda: None):
        def run_part(tier_run, planned, passed):
            for stage, stage_outcome in zip(planned["any"], (outcome, "passed")):
                if stage.name not in passed:
                    sys.stdout.write(f"running {stage.name}\n")
                    tier_run.results.append(Result(stage.name, stage_outcome))
                    if stage.name.startswith("other"):
                        meanwhile()
                    tier_run.listeners[0](stage.name, tier_run.results[-1:])

        monkeypatch.setattr(main, "plan_stages", plan_part)
        monkeypatch.setattr(main, "run_full", run_part)
        monkeypatch.setenv("PYTHONPATH", "")
        monkeypatch.setattr(sys, "argv", ["test/run", *line.split()])
        status = main.main()
        return status, "".join(capsys.readouterr())

    return run_line


def assert_refused(result, remedy):
    status, output = result
    assert status == 2 and remedy in output, output


def test_a_failed_part_fails_the_tier_until_it_has_passed(run):
    run("--full --part 1/2")
    run("--full --part 2/2 -x", "failed")
    status, output = run("--merge")
    assert status == 1 and "FAILED test_2\n" in output and output.endswith(": 3 passed, 1 failed, 0 skipped\n")
    run("--full --part 2/2")
    commit = merged_report.find_clean_commit()
    status, output = run("--merge")
    assert status == 0 and output.endswith(f"full at {commit[:12]}: 4 passed, 0 failed, 0 skipped\n")


def test_missing_parts_are_named(run):
    assert_refused(run("--merge"), "no part has a report")
    run("--full --part 2/3")
    assert_refused(run("--merge"), "--part 1/3\n  test/run --full --part 3/3")


def test_parts_of_different_commits_or_divisions_are_not_merged(run):
    run("--full --part 1/2")
    commit_again()
    run("--full --part 2/2")
    assert_refused(run("--merge"), "different runs")
    run("--full")
    assert_refused(run("--merge build/test/part-1-of-1 build/test/part-2-of-2"), "different runs")
    assert run("--merge build/test/part-1-of-1")[0] == 0


def test_a_copy_does_not_stand_for_another_part(run):
    run("--full --part 1/2")
    shutil.copytree("build/test/part-1-of-2", "build/test/part-2-of-2")
    assert_refused(run("--merge"), "name each part once")


@pytest.mark.parametrize("change", [commit_again, Path("new.py").touch, Path(".gitignore").unlink])
def test_a_part_of_a_changed_checkout_does_not_count(run, change):
    run("--full", meanwhile=change)
    assert_refused(run("--merge"), "commit them")


def test_a_new_file_counts_as_a_change_whatever_git_is_set_to_show(run):
    """A new test file changes the division, so other files would be in no part."""
    git("config", "status.showUntrackedFiles", "no")
    run("--full", meanwhile=Path("test_new.py").touch)
    assert_refused(run("--merge"), "commit them")


@pytest.mark.parametrize("options", ["-k votes", "--hypothesis-profile quick", "--hypothesis-profile=quick"])
def test_a_part_with_a_selection_does_not_count(run, options):
    run(f"--full {options}")
    assert_refused(run("--merge"), "options that select tests")


def test_a_part_of_a_shallow_clone_does_not_count(run):
    """It skips every test that needs an earlier release."""
    commit_again()
    git("fetch", "-q", "--depth", "1", Path.cwd().as_uri())
    run("--full")
    assert_refused(run("--merge"), "git fetch --unshallow")


def test_a_part_that_was_killed_fails_until_a_rerun_has_done_the_rest(run):
    run("--full")
    with pytest.raises(SystemExit):
        run("--full", meanwhile=sys.exit)
    status, output = run("--merge")
    assert status == 1 and "FAILED other_1 has not run" in output
    status, output = run("--full --rerun")
    assert status == 0 and "running test_1" not in output and "RACE" not in output
    assert run("--merge")[0] == 0


def test_a_test_that_passes_only_in_a_rerun_is_named_as_a_race(run):
    run("--full", "failed")
    status, output = run("--full --rerun", "failed")
    assert status == 1 and "RACE" not in output and "running other_1" not in output
    for status, output in run("--full --rerun"), run("--merge"):
        assert status == 0 and "RACE TO FIX test_1\n" in output and output.endswith(": 2 passed, 0 failed, 0 skipped\n")


@pytest.mark.parametrize("change, options", [(commit_again, ""), (Path("new.py").touch, ""), (list, "-k votes")])
def test_a_rerun_of_something_else_is_refused(run, change, options):
    run("--full", "failed")
    change()
    assert_refused(run(f"--full --rerun {options}"), "--rerun needs the unchanged commit")


@pytest.mark.parametrize("text", ["", "[]", '{"results": [1]}'])
def test_a_damaged_report_is_named(run, text):
    run("--full")
    Path("build/test/part-1-of-1/report.json").write_text(text)
    assert_refused(run("--merge"), "cannot read build/test/part-1-of-1/report.json")


@pytest.mark.parametrize(
    "words, remedy",
    [
        ("build/test/part-1-of-1/report.json", "is a file; name its directory"),
        ("nowhere", "nowhere does not exist"),
        ("build/test", "has no report.json"),
    ],
)
def test_a_wrong_path_is_refused_with_what_is_wrong(run, words, remedy):
    run("--full")
    assert_refused(run(f"--merge {words}"), remedy)
