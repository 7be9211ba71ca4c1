"""Runs a scenario's steps in a lab, checks their results, and writes a JUnit XML report."""

import re
import subprocess
import time
from dataclasses import dataclass
from typing import Callable, Optional
from xml.etree import ElementTree

from sunlab.lab import Lab, LabError
from sunlab.network import CommandFailed
from sunlab.scenario import Scenario, Step

EXEC_WITHIN_S = 120.0


@dataclass(frozen=True)
class Outcome:
    step: Step
    seconds: float
    wrong: Optional[str] = None  # why the step failed; None if it passed
    skipped: bool = False


def mismatch(step: Step, status: int, out: str, err: str) -> Optional[str]:
    """Describe how a command's result differs from the step's expectation, or return None if it matches.

    A step with neither `status` nor `output` expects exit status 0.
    """
    actual = f"exit {status}\n{out}{err}".rstrip()
    expected = step.what.get("status", None if "output" in step.what else "0")
    if expected is not None and status != int(expected):
        return f"expected exit {expected}, saw {actual}"
    if "output" in step.what and not re.search(step.what["output"], out + err, re.MULTILINE):
        return f"expected output that matches {step.what['output']!r}, saw {actual}"
    return None


def command(lab: Lab, step: Step, within_s: float) -> Optional[str]:
    try:
        result = lab.exec(step.what["on"], ["/bin/sh", "-c", step.what["run"]], check=False, timeout=within_s)
    except subprocess.TimeoutExpired:
        return f"the command timed out after {within_s:g} s"
    except LabError as error:
        return str(error)
    return mismatch(step, result.returncode, result.stdout, result.stderr)


def expect(lab: Lab, step: Step) -> Optional[str]:
    """Repeat the command until its result matches or the timeout expires. A node that is off is retried too."""
    deadline = time.monotonic() + step.within_s
    while True:
        failure = command(lab, step, max(deadline - time.monotonic(), 1.0))
        if failure is None:
            return None
        if time.monotonic() > deadline:
            return f"within {step.within_s:g} s: {failure}"
        time.sleep(0.1)


def act(lab: Lab, step: Step) -> Optional[str]:
    """Run one step. Return why it failed, or None. Raises LabError or CommandFailed."""
    params = step.what
    if step.kind == "exec":
        return command(lab, step, EXEC_WITHIN_S)
    if step.kind == "expect":
        return expect(lab, step)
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


def carry_out(scenario: Scenario, *, keep: bool, tell: Callable[[Outcome], None]) -> list[Outcome]:
    """Run the steps until one fails, and skip the rest. Remove the lab afterwards unless `keep` is true."""
    lab: Optional[Lab] = None
    outcomes: list[Outcome] = []
    try:
        for step in scenario.steps:
            if outcomes and (outcomes[-1].wrong or outcomes[-1].skipped):
                outcomes.append(Outcome(step, 0.0, skipped=True))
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
                    failure = act(lab, step)
            except (LabError, CommandFailed, RuntimeError, OSError) as error:
                failure = str(error)
            outcomes.append(Outcome(step, time.monotonic() - started, failure))
            tell(outcomes[-1])
        return outcomes
    finally:
        if lab is not None and not keep:
            lab.down()


def report(scenario: Scenario, outcomes: list[Outcome]) -> str:
    """Return a JUnit XML report with one test case for each step."""
    suite = ElementTree.Element(
        "testsuite",
        name=scenario.name,
        tests=str(len(outcomes)),
        errors="0",
        failures=str(sum(o.wrong is not None for o in outcomes)),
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
        elif outcome.wrong is not None:
            failure = ElementTree.SubElement(case, "failure", message=outcome.wrong.splitlines()[0])
            failure.text = re.sub(r"[\x00-\x08\x0b\x0c\x0e-\x1f]", "?", outcome.wrong)
    return ElementTree.tostring(suite, encoding="unicode", xml_declaration=True)
