"""The page for users of Veritas and Solaris Cluster names only what exists, and its wrapper does what it says."""

import json
import re

import pytest

from sundog.cli.main import run, sundog
from sundog.config.fields import Command
from sundog.config.load import require_valid, validate
from sundog.kinds import Condition
from sundog.resource import exec as exec_type
from sundog.resource import parameters
from unit.monitor.test_file_and_system_monitors import look
from unit.scripted import host
from unit.test_manual import TOP, parse, prose
from unit.two_nodes import TWO

PAGE = TOP / "docs/from-veritas-and-solaris-cluster.md"
TEXT = PAGE.read_text(encoding="utf-8")
BLOCKS = dict(re.findall(r"^```(\w+)\n(.*?)^```", TEXT, re.MULTILINE | re.DOTALL))
QUOTED = re.findall(r"`([^`]+)`", prose(PAGE))
RESULTS = {Condition.ONLINE: "good", Condition.OFFLINE: "bad", Condition.FAILED: "bad", Condition.UNKNOWN: "unknown"}


def list_names(schema):
    """Yield the types of a JSON Schema, and its keys as KEY and PARENT.KEY."""
    if isinstance(schema, dict):
        for key, child in schema.get("properties", {}).items():
            yield key
            if isinstance(child, dict):
                yield from child.get("enum", ()) if key == "type" else (f"{key}.{name}" for name in list_names(child))
        schema = list(schema.values())
    for child in schema if isinstance(schema, list) else ():
        yield from list_names(child)


def test_every_command_exists_with_its_options():
    commands = [text.split()[1:] for text in QUOTED if text.startswith("sundog ")]
    assert commands
    for words in commands:
        parse(sundog, words)


def test_every_type_and_key_exists(capsys):
    assert run(["schema"]) == 0
    names = {text for text in QUOTED if " " not in text}
    assert names and names - set(list_names(json.loads(capsys.readouterr().out))) == set()


def test_the_example_is_valid():
    text = TWO.partition("groups:")[0] + BLOCKS["yaml"]
    require_valid(validate(text, name=PAGE.name, types=parameters(), fetch={"scripts/probe": BLOCKS["sh"]}.__getitem__))


@pytest.mark.parametrize("product", ["VCS", "GDS"])
def test_the_first_and_last_status_of_each_range_have_the_stated_results(product, tmp_path):
    wrapper = tmp_path / "probe"
    wrapper.write_text(BLOCKS["sh"])
    wrapper.chmod(0o755)
    rows = re.findall(rf"^\| {product} \| (\d.*) \| .* \| (\w+) \| (\w+) \|$", TEXT.replace("*", ""), re.MULTILINE)
    assert rows
    for statuses, unchanged, wrapped in [*rows, ("127", "unknown", "unknown")]:
        for status in re.findall(r"\d+", statuses):
            program = f"/bin/sh -c 'exit {status}'"
            for line, result in ((program, unchanged), (f"{wrapper} {product.lower()} {program}", wrapped)):
                params = exec_type.Params(Command("true"), probe=Command(line))
                assert RESULTS[exec_type.probe(host()[0], params).condition] == result, line
                assert RESULTS[look("command", within_s=20.0, run=line).condition] == result, line
