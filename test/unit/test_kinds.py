"""The plugin registry: each type describes itself, accepts its own example, and its parameters survive SMF."""

import ast
import re
import subprocess
import sys
import typing
from pathlib import Path
from typing import Annotated, Any, NamedTuple

import pytest
import yaml

from sundog._interfaces.fence_type import load_fence_type_or_defaults
from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.fields import AbsPath, Field, FileName, Name
from sundog.config.load import validate
from sundog.config.model import Resource
from sundog.config.schema import PluginSections
from sundog.errors import ConfigProblem
from sundog.fence.parts.power_control import create_device
from sundog.kinds import ALERTS, FENCES, MONITORS, Family
from sundog.method_args import build_params, format_param, parse_args
from sundog.resource import RESOURCES
from sundog.resource._callers.smf_instances import property_value

FAMILIES = (RESOURCES, MONITORS, ALERTS, FENCES)
TYPES = [pytest.param(family, name, id=name) for family in FAMILIES for name in family.names()]
CLUSTER = """
cluster: shop
nodes: {{n1: {{addresses: [10.0.0.1]}}, n2: {{addresses: [10.0.0.2]}}}}
links: {{public: {{type: lan, network: 10.0.0.0/24}}}}
groups: {{web: {{nodes: [n1, n2], resources: {{one: {example}}}}}}}
"""


def example(name: str) -> Resource:
    text = CLUSTER.format(example=RESOURCES.module(name).EXAMPLE)
    result = validate(text, name=name, types=RESOURCES.parameters(), fetch=lambda _: "create -b\n")
    assert result.cluster is not None, [str(problem) for problem in result.problems]
    return result.cluster.groups["web"].resources[0]


def round_trip_through_smf(params: Any) -> Any:
    """Return the parameters as a method receives them from svc.startd."""
    given = parse_args([f"{name}={property_value(getattr(params, name))}" for name in type(params).__annotations__])
    return build_params(type(params), given)


@pytest.mark.parametrize("name", RESOURCES.names())
def test_resource_type_example_is_valid_and_survives_smf(name: str) -> None:
    resource = example(name)
    assert resource.type == name
    assert resource.recovery_role == load_type_or_defaults(name).RECOVERY_ROLE
    assert resource.recovery_role in ("application", "container", "storage", "support")
    assert str(round_trip_through_smf(resource.params)).replace("/etc/sundog/files/", "") == str(resource.params)
    for method in ("start", "stop", "probe", "preflight"):
        assert callable(getattr(RESOURCES.module(name), method))


def sample(hint: Any) -> Any:
    """Return a valid value for a parameter. The example of each value type is, or begins with, a valid value."""
    within = typing.get_args(hint)
    if typing.get_origin(hint) is tuple:
        return (sample(within[0]),) * 2
    if within or issubclass(hint, int):
        return sample(within[0]) if within else hint(7)
    texts = [*getattr(hint, "allowed", ()), *(hint.example.split(mark)[0] for mark in (" or ", ", ", ": ", "; ", " "))]
    return next(hint(text.strip("'")) for text in texts if not hint.objection(text.strip("'")))


@pytest.mark.parametrize("name", RESOURCES.names())
def test_every_resource_parameter_survives_smf(name: str) -> None:
    params = RESOURCES.module(name).Params
    full = params(**{key: sample(hint) for key, hint in typing.get_type_hints(params).items()})
    again = round_trip_through_smf(full)
    for key, value in full._asdict().items():
        carried = f"/etc/sundog/files/{value}" if isinstance(value, FileName) else value
        assert (getattr(again, key), type(getattr(again, key))) == (carried, type(value)), key


@pytest.mark.parametrize(("family", "name"), TYPES)
def test_type_has_a_title_and_describes_every_key(family: Family, name: str) -> None:
    module = family.module(name)
    assert module.TITLE and yaml.safe_load(module.EXAMPLE)["type"] == name
    keys = PluginSections(family, lambda _: {})[name].keys
    assert [key for key, one in keys.items() if not one.what] == ["type"]


@pytest.mark.parametrize("name", FENCES.names())
def test_fence_device_example_is_valid_and_creates_a_device(name: str) -> None:
    text = CLUSTER.format(example=RESOURCES.module("zpool").EXAMPLE) + f"fence: {{n1: [{FENCES.module(name).EXAMPLE}]}}"
    result = validate(text, name=name, types=RESOURCES.parameters(), fetch=str)
    assert result.cluster is not None, [str(problem) for problem in result.problems]
    assert (
        create_device(result.cluster.fence["n1"][0], "n1", "n2").bars
        == load_fence_type_or_defaults(name).BLOCKS_DISK_ACCESS
    )


def test_reading_a_configuration_loads_no_monitor_alert_or_device_that_it_does_not_name() -> None:
    text = CLUSTER.format(example=RESOURCES.module("zpool").EXAMPLE)
    program = (
        "import sys; from sundog.config.load import parse; from sundog.resource import RESOURCES; "
        f"parse({text!r}, name='x', types=RESOURCES.parameters(), files={{}}); print(*sys.modules)"
    )
    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()
    assert not {f"{family.package}.{name}" for family in FAMILIES[1:] for name in family.names()} & {*loaded}


@pytest.mark.parametrize(("family", "name"), TYPES)
def test_a_type_imports_no_driver_at_its_top(family: Family, name: str) -> None:
    """Methods start often, and a host without the driver must still run all other types."""
    tree = ast.parse(Path(family.module(name).__file__).read_text(encoding="utf-8"))
    names = [alias.name for node in tree.body if isinstance(node, ast.Import) for alias in node.names] + [
        str(node.module) for node in tree.body if isinstance(node, ast.ImportFrom)
    ]
    known = getattr(sys, "stdlib_module_names", None)
    assert known is None or {one.partition(".")[0] for one in names} <= {"sundog", *known}


class AllShapes(NamedTuple):
    """Parameters with every supported shape."""

    paths: Annotated[tuple[AbsPath, ...], "where"]
    level: Annotated[int, "how much"] = 3
    name: Annotated[Name | None, "who"] = None
    others: tuple[Field, ...] | None = None
    plain: str = "as it is"


@pytest.mark.parametrize(
    "params",
    [
        AllShapes((AbsPath("/a"), AbsPath("/b"))),
        AllShapes((), 0, Name("n1"), (), "x"),
        AllShapes((AbsPath("/a,b%2C $HOME"),), others=(Field("'x', \"y\""), Field("%"), Field(","))),
        AllShapes((AbsPath("/a b"),), 7),
    ],
)
def test_lists_numbers_and_absent_keys_keep_their_types_through_smf(params: AllShapes) -> None:
    again = round_trip_through_smf(params)
    assert again == params
    assert [type(word) for word in again.paths] == [AbsPath] * len(params.paths)


@pytest.mark.parametrize(
    ("name", "words", "first"),
    [
        ("zpool", "group=web resource=data pool=shopweb", "shopweb"),
        ("zone", "zone=web1 config=/etc/sundog/files/zones/web1.cfg", "web1"),
        ("floating-ip", "address=10.0.0.9/24 interface=", "10.0.0.9/24"),
        ("service", "fmri=svc:/network/http:web", "svc:/network/http:web"),
        ("exec", "start=/opt/a,b%24HOME stop= probe= timeout=30s user=", "/opt/a,b$HOME"),
    ],
)
def test_instance_properties_of_the_first_release_are_still_parsed(name: str, words: str, first: str) -> None:
    given = {key: text for key, text in parse_args(words.split()).items() if key not in ("group", "resource")}
    assert build_params(RESOURCES.module(name).Params, given)[0] == first


def test_absent_key_and_empty_list_are_encoded_differently() -> None:
    assert [format_param(value) for value in (None, (), ("a", "b"))] == ["", ",", "a,b,"]


@pytest.mark.parametrize("name", ["zpol", "parts", "floating_ip", "os.path", "", "../x"])
def test_unknown_type_is_refused_with_the_list_of_types(name: str) -> None:
    with pytest.raises(ConfigProblem, match="types are .*exec, .*floating-ip, .*zpool"):
        RESOURCES.module(name)


def test_missing_package_of_a_type_is_reported(tmp_path: Path, monkeypatch: Any) -> None:
    (tmp_path / "drawer").mkdir()
    (tmp_path / "drawer/__init__.py").write_text("")
    (tmp_path / "drawer/with_driver.py").write_text("NEEDS = ('no_such_driver', 'json')\nParams = tuple\n")
    monkeypatch.syspath_prepend(str(tmp_path))
    family = Family("drawer", "test", {})
    assert family.names() == ("with-driver",)
    assert ["no_such_driver" in problem.what for problem in family.lacking("with-driver")] == [True]


def test_no_other_module_compares_type_names() -> None:
    """Type-specific behaviour belongs in the type's file, or follows from the value types of its parameters."""
    top = Path(RESOURCES.module("zpool").__file__).parents[1]
    names = {*RESOURCES.names(), *FENCES.names()} - {"ipmi"}  # a watchdog has a type of that name too
    quoted = re.compile(f"[\"']({'|'.join(names)})[\"']")
    comparisons: list[str] = []
    for path in top.rglob("*.py"):
        text = path.read_text(encoding="utf-8")
        if path.parent.name == "resource" or not quoted.search(text):
            continue
        for node in ast.walk(ast.parse(text)):
            if isinstance(node, ast.Compare) and "type" in ast.dump(node.left):
                comparisons += [
                    f"{path}:{node.lineno}"
                    for operand in ast.walk(node)
                    if isinstance(operand, ast.Constant) and operand.value in names
                ]
    assert comparisons == []


def test_a_private_module_is_no_type(tmp_path, monkeypatch):
    before = MONITORS.names()
    for name in ("_shared.py", "my_check.py"):
        (tmp_path / name).touch()
    package = sys.modules[MONITORS.package]
    monkeypatch.setattr(package, "__path__", [*package.__path__, str(tmp_path)])
    assert set(MONITORS.names()) == {*before, "my-check"}
