"""Everything in the recorded interface of the last release is still there. Additions are allowed.

record.py wrote the lists in test/data/interface from the code of that release.

    commands    programs, commands, options, and the number of arguments
    columns     the headings of the tables that the scenario in answers.py prints
    json        the fields and their types in that scenario's answers, from --json and from the control socket
    schema      the keys of cluster.yaml, also those of each type, and their fixed values
    operations  the operations of the control socket, their parameters, and the fixed values of those
    routes      the console's HTTP methods and paths
    metrics     the names of metrics and of their labels
    services    SMF services and their default instances

Not covered:

* Values and their meaning, defaults, exit statuses, the order of columns, and new required keys or options.
* Fields and columns that the scenario does not produce. It has no failure, fencing, witness, quorum disk,
  monitor result or cluster link, and it runs no command that needs a real host, such as `apply` or `check --here`.
* The bodies of HTTP answers, the settings files of the console and the witness, and SMF properties.
* The options of `sunlab`. test_python_names.py has the Python interface.
"""

import re
from collections.abc import Iterable
from pathlib import Path

import pytest

from unit.compatibility import answers, declared

TOP = Path(__file__).parents[3]
RECORDED = TOP / "test/data/interface"
DECLARED = ("commands", "schema", "operations", "routes", "metrics", "services")
ANSWERED = ("json", "columns")
#: Only nodes and pages of releases before the recorded one have used these.
RETIRED = re.compile(r"(release|expect-failover)( .*)?|check-strays version .*|\w+ /language/\w+(\.codes)?\.json")


def missing(recorded: Iterable[str], today: set[str]) -> list[str]:
    """Return the recorded lines that are gone.

    A line may gain a remark in parentheses: a required key may become optional, and a null field may get a type.
    """
    offered = today | {line.partition(" (")[0] for line in today}
    return sorted(set(recorded) - offered)


def lost(name: str, today: dict[str, set[str]]) -> list[str]:
    recorded = (RECORDED / f"{name}.txt").read_text().splitlines()
    return missing((line for line in recorded if not RETIRED.fullmatch(line)), today[name])


@pytest.fixture(scope="module")
def declared_today():
    return declared.collect(TOP)


@pytest.mark.parametrize("name", DECLARED)
def test_every_released_name_is_still_declared(name, declared_today):
    gone = lost(name, declared_today)
    assert not gone, "\n".join(gone)


@pytest.mark.slow
def test_every_released_field_and_column_is_still_answered(tmp_path):
    def losses(today):
        return [f"{name}: {line}" for name in ANSWERED for line in lost(name, today)]

    gone = losses(answers.collect(tmp_path, lambda today: not losses(today)))
    assert not gone, "\n".join(gone)


@pytest.mark.parametrize(
    "released, today, gone",
    [
        ({"owner": "n1"}, {"owner": "n2", "added": 1}, []),
        ({"owner": None}, {"owner": "n1"}, []),
        ({"owner": None}, {}, [".owner"]),
        ({"epoch": 1}, {"epoch": "1"}, [".epoch (number)"]),
        ({"rows": [{"node": "n1"}]}, {"rows": [{"host": "n1"}]}, [".rows[].node (string)"]),
    ],
)
def test_a_field_is_missing_if_it_is_removed_renamed_or_of_another_type(released, today, gone):
    assert missing(answers.fields(released, ""), set(answers.fields(today, ""))) == gone
