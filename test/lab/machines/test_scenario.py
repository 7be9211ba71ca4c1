"""`sunlab run`, `draw`, `shell` and the exit statuses, with real labs."""

import json
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

import pytest

from lab.two_hosts import build
from sunlab.lab import Lab, list_labs

pytestmark = [pytest.mark.lab]
SUNLAB = str(Path(__file__).parents[3] / "bin/sunlab")


def sunlab(*words: str, said: str = "") -> "subprocess.CompletedProcess[str]":
    return subprocess.run([SUNLAB, *words], input=said, capture_output=True, text=True, check=False)


def example(folder: Path, name: str) -> tuple[Path, str]:
    """Copy the example scenario with a unique lab name. Return the scenario's path and that name."""
    lab = f"{name}{os.getpid() % 100000}"
    here = Path(__file__).parents[1]
    (folder / "scenario-lab.yaml").write_text(
        (here / "scenario-lab.yaml").read_text().replace("lab: scenario", f"lab: {lab}")
    )
    (folder / "scenario.yaml").write_text((here / "scenario.yaml").read_text())
    return folder / "scenario.yaml", lab


def test_the_example_runs_to_its_end_and_leaves_a_report(tmp_path: Path) -> None:
    path, lab = example(tmp_path, "sc")
    result = sunlab("run", str(path), "--report", str(tmp_path / "report.xml"))
    assert result.returncode == 0, result.stdout + result.stderr
    suite = ElementTree.parse(tmp_path / "report.xml").getroot()
    assert (suite.get("tests"), suite.get("failures"), len(suite.findall("testcase"))) == ("10", "0", 10)
    assert lab not in list_labs()


def test_failing_step_reports_the_actual_result_and_takes_the_lab_down(tmp_path: Path) -> None:
    path, lab = example(tmp_path, "sf")
    path.write_text(
        "lab: scenario-lab.yaml\nsteps:\n  - up:\n  - exec: {on: n1, run: echo purple; exit 3}\n  - heal:\n"
    )
    result = sunlab("run", str(path), "--report", str(tmp_path / "report.xml"))
    assert result.returncode == 1
    assert f"{path}:4: expected exit 0, saw exit 3\npurple" in result.stderr
    suite = ElementTree.parse(tmp_path / "report.xml").getroot()
    assert (suite.get("failures"), suite.get("skipped")) == ("1", "1")
    assert lab not in list_labs()


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    with build("dr") as built:
        yield built


def test_the_command_answers_with_the_documented_statuses(lab: Lab, tmp_path: Path) -> None:
    (tmp_path / "wrong.yaml").write_text("lab: x\nnodes: {}\nnetworks: {}\npurple: 1\n")
    assert sunlab("up", str(tmp_path / "wrong.yaml")).returncode == 2
    assert sunlab("--lab", "neverwas", "status").returncode == 1
    assert sunlab("--lab", lab.spec.lab, "exec", "n1", "--", "sh", "-c", "exit 9").returncode == 9
    assert sunlab("--lab", lab.spec.lab, "status", "--json").returncode == 0
    assert sunlab("--lab", lab.spec.lab, "boot", "n1").returncode == 1


def test_draw_and_shell_show_the_node(lab: Lab) -> None:
    name = lab.spec.lab
    lab.kill("n2")
    text = sunlab("--lab", name, "draw").stdout
    assert "  |-- n1          net1  192.168.7.1/24" in text
    assert "[n2]  off, illumos, hostid 18450002" in text
    assert json.loads(sunlab("--lab", name, "draw", "--json").stdout)["zones"] == {"n1": []}
    result = sunlab("--lab", name, "shell", "n1", said="hostname; exit 5\n")
    assert (result.returncode, result.stdout) == (5, "n1\n")
    assert "root@n1:" in result.stderr
