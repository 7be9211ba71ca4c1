"""The Solaris sample, and helpers that vary and convert it."""

from pathlib import Path

import pytest
import yaml

from sundog.clusterpro.importer.conversion import convert
from sundog.clusterpro.importer.errors import InputRefused
from sundog.clusterpro.importer.options import ImportOptions
from sundog.clusterpro.importer.source import read_source

FOLDER = Path(__file__).parents[3] / "data/clusterpro/solaris"
SOURCE = read_source(str(FOLDER))
TEXT = SOURCE.data.decode()
PASSWORD = "kept-out-of-yaml"
NETWORKS = ("10.243.0.0/23", "192.168.243.0/24")
#: NEC's defaults cause these in the sample and its variants. test_fixed_rules.py checks when each one appears.
SAMPLE_TODOS = ("failed-stop", "start-attempts", "restart-count", "failover-count", "refused-login")


def xml(settings):
    """Build elements from words such as `fip@a/parameters/ip=10.0.0.1`. A key of digits is an id."""
    tree = {}
    for setting in settings.split():
        path, _, value = setting.partition("=")
        node = tree
        for step in path.split("/"):
            node = node.setdefault(step, {})
        node[""] = value

    def write(step, node):
        tag, _, key = step.partition("@")
        attribute = f' {"id" if key.isdigit() else "name"}="{key}"' if key else ""
        return f"<{tag}{attribute}>{''.join(write(*item) if item[0] else item[1] for item in node.items())}</{tag}>"

    return "".join(write(*item) for item in tree.items())


def add(settings, before="</root>", text=TEXT):
    assert before in text
    return text.replace(before, xml(settings) + before, 1)


def _build_equivalent():
    text = add("emergency/threshold/restart=0 emergency/threshold/fo=0", "</psqlw>")
    for end in ("</exec>", "</volmgr>", "</fip>"):
        text = add("act/retry=2 deact/action=9", end, text)
    return text


#: A variant whose import has no TODO at all.
EQUIVALENT = _build_equivalent()


def run(text=TEXT, files=None, **options):
    data = text if isinstance(text, bytes) else text.encode()
    source = SOURCE._replace(data=data, files=SOURCE.files if files is None else files)
    return convert(source, ImportOptions(**{"networks": NETWORKS, **options}))


def ready(text=TEXT, **options):
    """Return the configuration of an import that adds no TODO to the sample's, and that knows every element."""
    result = run(text, **options)
    assert is_as_ready_as_sample(result), added_todos(result)
    assert [entry.path for entry in result.report.elements if not entry.is_known] == []
    return yaml.safe_load(result.cluster_yaml)


def added_todos(result):
    return [note for note in result.report.notes_of("todo") if note.code not in SAMPLE_TODOS]


def is_as_ready_as_sample(result):
    return result.report.is_valid and not added_todos(result)


def todo(result):
    return [note.code for note in added_todos(result)]


def faults(text):
    with pytest.raises(InputRefused) as caught:
        run(text)
    assert PASSWORD not in f"{caught.value} {caught.value.answer()}"
    return [(fault.code, fault.line) for fault in caught.value.faults]


def line_of(part, text=TEXT):
    return text.count("\n", 0, text.index(part)) + 1
