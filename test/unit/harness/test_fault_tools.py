"""The simulator and the virtual clusters handle wrong options and interrupts, and their documented examples run."""

import re
import sys

import pytest

from simulation import run as simulation_run
from source_tree import TOP
from virtual import run as virtual_run


@pytest.mark.parametrize(
    "line", ["--seeds 5:1", "--seeds 1-3", "--jobs 0", "--hours 0", "--storm -1", "--timeout 0", "--replay absent"]
)
def test_the_simulator_names_the_option_with_a_wrong_value(capsys, line):
    with pytest.raises(SystemExit, match="2"):
        simulation_run.parse_arguments(line.split())
    assert f"error: {line.split()[0]} " in capsys.readouterr().err


def test_interrupted_random_faults_say_how_to_continue(monkeypatch, capsys):
    def interrupt(storm):
        raise KeyboardInterrupt

    monkeypatch.setattr(virtual_run, "run_storm", interrupt)
    monkeypatch.setattr(sys, "argv", ["run", "--seed", "7", "--seeds", "3"])
    assert virtual_run.main() == 130
    assert "--seed 7 --seeds 3\nexemptions: none\n0 of 0 seeds from 7 failed" in capsys.readouterr().out


@pytest.mark.parametrize("name", ["test_isolated_owner_is_reset", "test_group_fails_over"])
def test_an_example_of_the_manual_runs_as_printed(tmp_path, name):
    page = (TOP / "docs/developer/virtual-time.md").read_text()
    (source,) = [block for block in re.findall(r"```python\n(.*?)```", page, re.DOTALL) if name in block]
    module = {}
    exec(source, module)
    module[name](tmp_path=tmp_path)
