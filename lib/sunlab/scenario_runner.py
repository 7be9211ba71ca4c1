"""Runs a scenario's steps in a lab, checks their results, and writes a JUnit XML report."""

import re
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from xml.etree import ElementTree

from sunlab.lab import Lab, LabError
from sunlab.network import HostCommandFailed
from sunlab.scenario import Scenario, Step

EXEC_TIMEOUT_S = 120.0


@dataclass(frozen=True)
class StepOutcome:
    step: Step
    seconds: float
    error: str | None = None  # why the step failed; None if it passed
    skipped: bool = False


def describe_mismatch(step: Step, status: int, out: str, err: str) -> str | None:
    """Describe how a command's result differs from the step's expectation, or return None if it matches.

    A step with neither `status` nor `output` expects exit status 0.
    """
    actual = f"exit {status}\n{out}{err}".rstrip()
    expected = step.params.get("status", None if "output" in step.params else "0")
    if expected is not None and status != int(expected):
        return f"expected exit {expected}, saw {actual}"
    if "output" in step.params and not re.search(step.params["output"], out + err, re.MULTILINE):
        return f"expected output that matches {step.params['output']!r}, saw {actual}"
    return None


def run_command(lab: Lab, step: Step, within_s: float) -> str | None:
    try:
        result = lab.exec(step.params["on"], ["/bin/sh", "-c", step.params["run"]], check=False, timeout=within_s)
    except subprocess.TimeoutExpired:
        return f"the command timed out after {within_s:g} s"
    except LabError as error:
        return str(error)
    return describe_mismatch(step, result.returncode, result.stdout, result.stderr)


def run_until_match(lab: Lab, step: Step) -> str | None:
    """Repeat the command until its result matches or the timeout expires. A node that is off is retried too."""
    deadline = time.monotonic() + step.within_s
    while True:
        failure = run_command(lab, step, max(deadline - time.monotonic(), 1.0))
        if failure is None:
            return None
        if time.monotonic() > deadline:
            return f"within {step.within_s:g} s: {failure}"
        time.sleep(0.1)


def run_step(lab: Lab, step: Step) -> str | None:
    """Run one step. Return why it failed, or None. Raises LabError or HostCommandFailed."""
    params = step.params
    if step.kind == "exec":
        return run_command(lab, step, EXEC_TIMEOUT_S)
    if step.kind == "expect":
        return run_until_match(lab, step)
    if step.kind == "sleep":
        time.sleep(float(params["seconds"]))
    elif step.kind == "cut":
        lab.cut(params["node"], params.get("network"), params.get("from"), params.get("one-way") == "true")
    elif step.kind == "disk":
        lab.disk(params["node"], params["disk"], params["fault"])
    elif step.kind == "heal":
        lab.heal()
    else:
        getattr(lab, step.kind.replace("-", "_"))(params["node"])
    return None


def run_scenario(scenario: Scenario, *, keep: bool, tell: Callable[[StepOutcome], None]) -> list[StepOutcome]:
    """Run the steps until one fails, and skip the rest. Remove the lab afterwards unless `keep` is true."""
    lab: Lab | None = None
    outcomes: list[StepOutcome] = []
    try:
        for step in scenario.steps:
            if outcomes and (outcomes[-1].error or outcomes[-1].skipped):
                outcomes.append(StepOutcome(step, 0.0, skipped=True))
                continue
            started = time.monotonic()
            failure = None
            try:
                if step.kind == "up":
                    if lab is not None:
                        raise LabError("the lab is already up")
                    lab = Lab.up(scenario.lab)
                    for node in lab.spec.nodes:
                        lab.wait_booted(node)
                else:
                    assert lab is not None  # the first step is up
                    failure = run_step(lab, step)
            except (LabError, HostCommandFailed, RuntimeError, OSError) as error:
                failure = str(error)
            outcomes.append(StepOutcome(step, time.monotonic() - started, failure))
            tell(outcomes[-1])
        return outcomes
    finally:
        if lab is not None and not keep:
            lab.down()


def junit_report(scenario: Scenario, outcomes: list[StepOutcome]) -> str:
    """Return a JUnit XML report with one test case for each step."""
    suite = ElementTree.Element(
        "testsuite",
        name=scenario.name,
        tests=str(len(outcomes)),
        errors="0",
        failures=str(sum(o.error is not None for o in outcomes)),
        skipped=str(sum(o.skipped for o in outcomes)),
        time=f"{sum(o.seconds for o in outcomes):.3f}",
    )
    for number, outcome in enumerate(outcomes, 1):
        case = ElementTree.SubElement(
            suite,
            "testcase",
            classname=scenario.name,
            time=f"{outcome.seconds:.3f}",
            name=f"{number} {outcome.step.name}",
        )
        if outcome.skipped:
            ElementTree.SubElement(case, "skipped")
        elif outcome.error is not None:
            failure = ElementTree.SubElement(case, "failure", message=outcome.error.splitlines()[0])
            failure.text = re.sub(r"[\x00-\x08\x0b\x0c\x0e-\x1f]", "?", outcome.error)
    return ElementTree.tostring(suite, encoding="unicode", xml_declaration=True)
