"""Parses and validates a scenario file: a list of steps to run in a lab. Each error is reported with its line.

lab: lab.yaml
steps:
  - up:
  - exec: {on: n1, run: svcs -x, status: 0, output: regular expression}
  - kill: n1
  - expect: {on: n2, run: svcs -Ho state web, output: online, within: 20}
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml

from sunlab.disks.fault import parse_fault
from sunlab.spec import Spec, SpecError, YamlReader, read

NODE_STEPS = ("kill", "boot", "freeze", "thaw", "wait-booted")
COMMANDS = ("exec", "expect")
KEYS: dict[str, tuple[str, ...]] = {
    "exec": ("on", "run", "status", "output"),
    "expect": ("on", "run", "status", "output", "within"),
    "cut": ("node", "network", "from", "one-way"),
    "disk": ("node", "disk", "fault"),
}
KINDS = ("up", *NODE_STEPS, "cut", "heal", "disk", *COMMANDS, "sleep")
DEFAULT_TIMEOUT_S = 30.0


@dataclass(frozen=True)
class Step:
    kind: str
    line: int
    params: Mapping[str, str] = field(default_factory=dict)

    @property
    def name(self) -> str:
        return " ".join([self.kind, *self.params.values()])

    @property
    def within_s(self) -> float:
        return float(self.params.get("within", DEFAULT_TIMEOUT_S))


@dataclass(frozen=True)
class Scenario:
    name: str
    lab: Path
    steps: tuple[Step, ...]


def load(path: Path) -> Scenario:
    """Read a scenario file. Raises SpecError with all errors in the file or its lab file. Raises OSError."""
    text = path.read_text(encoding="utf-8")
    reader = YamlReader(str(path))
    try:
        tree = yaml.compose(text)
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark
        position = f"{mark.line + 1}:{mark.column + 1}" if mark else "1:1"
        raise SpecError([f"{path}:{position}: error: invalid YAML: {error.problem}"]) from error
    if tree is None:
        raise SpecError([f"{path}:1:1: error: the file is empty; see `sunlab run --help` for the format"])
    top = reader.mapping(tree, ("lab", "steps"))
    for key in ("lab", "steps"):
        if key not in top:
            reader.add_error(tree, f"{key!r} is missing")
    if reader.problems:
        raise SpecError(reader.problems)
    lab = path.parent / reader.text(top["lab"])
    if not lab.is_file():
        reader.add_error(top["lab"], f"there is no lab file {lab}; name one relative to this file")
        raise SpecError(reader.problems)
    steps = parse_steps(reader, top["steps"], read(lab))
    if reader.problems:
        raise SpecError(reader.problems)
    return Scenario(path.stem, lab, tuple(steps))


def parse_steps(reader: YamlReader, node: Any, spec: Spec) -> list[Step]:
    if not isinstance(node, yaml.SequenceNode) or not node.value:
        reader.add_error(node, "expected a list of steps here, each `- KIND: …`")
        return []
    steps = []
    for item in node.value:
        pairs = reader.mapping(item, KINDS)
        if len(item.value) != 1 and isinstance(item, yaml.MappingNode):
            reader.add_error(item, "a step has exactly one `KIND: …`; start each step with a dash")
        for kind, value in pairs.items():
            steps.append(Step(kind, item.start_mark.line + 1, parse_step_params(reader, kind, value, spec)))
    if steps and steps[0].kind != "up":
        reader.add_error(node.value[0], "the first step must be `up:`, which builds the lab")
    return steps


def parse_step_params(reader: YamlReader, kind: str, node: Any, spec: Spec) -> dict[str, str]:
    if kind in NODE_STEPS:
        check_name(reader, node, [*spec.nodes, *(spec.nas if kind in ("kill", "boot") else ())], "node")
        return {"node": reader.text(node)}
    if kind == "sleep":
        check_seconds(reader, node)
        return {"seconds": reader.text(node)}
    if kind not in KEYS:
        if not isinstance(node, yaml.ScalarNode) or node.value:
            reader.add_error(node, f"{kind!r} takes no arguments; write `- {kind}:`")
        return {}
    fields = reader.mapping(node, KEYS[kind])
    for key in {"cut": ("node",), "disk": KEYS["disk"]}.get(kind, ("on", "run")):
        if key not in fields:
            reader.add_error(node, f"{key!r} is missing; this step takes {', '.join(KEYS[kind])}")
    for key, value in fields.items():
        check_param(reader, key, value, spec)
    return {key: reader.text(value) for key, value in fields.items()}


def check_param(reader: YamlReader, key: str, value: Any, spec: Spec) -> None:
    if key in ("node", "from"):
        check_name(reader, value, [*spec.nodes, *spec.nas, *(spec.routers if key == "node" else ())], "node")
    elif key == "on":
        check_name(reader, value, list(spec.hosts), "node or client")
    elif key == "network":
        check_name(reader, value, spec.networks, "network")
    elif key == "disk":
        check_name(reader, value, spec.faulty, "disk with `faults: true`")
    elif key == "fault":
        try:
            parse_fault(reader.text(value))
        except ValueError as wrong:
            reader.add_error(value, str(wrong))
    elif key == "one-way" and reader.text(value) not in ("true", "false"):
        reader.add_error(value, "one-way must be true or false")
    elif key == "status" and not re.fullmatch(r"\d{1,3}", reader.text(value)):
        reader.add_error(value, "status must be an exit status, such as 0")
    elif key == "within":
        check_seconds(reader, value)
    elif key == "output":
        try:
            re.compile(reader.text(value))
        except re.error as wrong:
            reader.add_error(value, f"output must be a regular expression: {wrong}; escape special characters with \\")


def check_name(reader: YamlReader, node: Any, names: Any, what: str) -> None:
    if reader.text(node) not in names:
        reader.add_error(node, f"the lab has no {what} {reader.text(node)!r}; it has {', '.join(names)}")


def check_seconds(reader: YamlReader, node: Any) -> None:
    if not re.fullmatch(r"\d+(\.\d+)?", reader.text(node)):
        reader.add_error(node, "a time must be a number of seconds, such as 2.5")
