"""Everything in the recorded interface of a release is still there. Additions are allowed.

record.py wrote the lists in test/data/releases/ from the code of each release.
format-1 is commit 686187b and format-2 is commit f176ad1, both of version 0.1.0. format-3 is b542f470, version 0.2.0.
format-4 is 217b95d7, version 0.3.0. format-5 is 6100036e, version 0.4.0. format-6 is d2152636, version 0.5.0.
format-7 is 15d44a9e, version 0.6.0.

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
* The options of `sunlab`, and Python modules, functions and classes.
"""

from pathlib import Path
from typing import Iterable

import pytest

from sundog.config import schema
from unit.compatibility import answers, declared
from unit.compatibility.releases import COMMITS

TOP = Path(__file__).parents[3]
RELEASES = TOP / "test/data/releases"
DECLARED = ("commands", "schema", "operations", "routes", "metrics", "services")
ANSWERED = ("json", "columns")

#: The first release passed any `request` on to the leader, also these internal ones. Its manual did not offer them.
INTERNAL_REQUESTS = {f"request request = {value}" for value in ("apply", "leave", "quorum")}
#: `failback` now takes a time window too, so it declares no fixed values. A test below parses these instead.
FAILBACK_VALUES = {f"groups.*.failback = {value}" for value in ("manual", "automatic")}


def recorded_files(names: Iterable[str]) -> list[Path]:
    return sorted(path for name in names for path in RELEASES.glob(f"*/{name}.txt"))


def label(path: Path) -> str:
    return f"{path.parent.name}-{path.stem}"


def missing(recorded: Iterable[str], today: set[str]) -> list[str]:
    """Return the recorded lines that are gone.

    A line may gain a remark in parentheses: a required key may become optional, and a null field may get a type.
    """
    offered = today | {line.partition(" (")[0] for line in today}
    return sorted(set(recorded) - offered)


def lost(path: Path, today: dict[str, set[str]]) -> list[str]:
    return missing(set(path.read_text().splitlines()) - INTERNAL_REQUESTS - FAILBACK_VALUES, today[path.stem])


@pytest.fixture(scope="module")
def declared_today():
    return declared.collect(TOP)


@pytest.mark.parametrize("path", recorded_files(DECLARED), ids=label)
def test_every_released_name_is_still_declared(path, declared_today):
    gone = lost(path, declared_today)
    assert not gone, "\n".join(gone)


@pytest.mark.parametrize("line", sorted(FAILBACK_VALUES))
def test_failback_still_accepts_its_released_values(line):
    value = line.partition(" = ")[2]
    group = schema.cluster_shape({}).keys["groups"].shape.item
    assert group.keys["failback"].shape.kind.parse(value) == value


@pytest.mark.slow
def test_every_released_field_and_column_is_still_answered(tmp_path):
    def losses(today):
        return [f"{label(path)}: {line}" for path in recorded_files(ANSWERED) for line in lost(path, today)]

    gone = losses(answers.collect(tmp_path, lambda today: not losses(today)))
    assert not gone, "\n".join(gone)


def test_all_releases_have_their_lists():
    expected = {f"format-{release}-{name}" for release in COMMITS for name in DECLARED + ANSWERED}
    without_console = {"format-1-routes", "format-1-metrics"}
    assert expected - without_console <= {label(path) for path in recorded_files(DECLARED + ANSWERED)}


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
