"""The schema for editors states the default of every key, and writing a stated default changes nothing."""

import dataclasses
import json

import pytest
import yaml

from sundog.config.load import validate
from sundog.config.sections.single_mode import CLUSTER_ONLY_KEYS
from sundog.console.builder.schema_defaults import build_editor_schema
from sundog.kinds import ALERTS, FENCES, MONITORS
from sundog.resource import RESOURCES, parameters

BASE = """\
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}, n3: {addresses: [10.0.0.3]}}
links: {lan: {type: lan, network: 10.0.0.0/24}}
"""
POOL = "pool: {type: zpool, pool: shopweb}"
MEMBERS = "page: {type: tcp, port: 80}, port: {type: tcp, port: 81}"
GROUP = "groups: {g: {nodes: [n1, n2], resources: {%s}, monitors: {%s}}}\n"
SECTIONS = {
    "witness": "quorum: {holders: {w: {type: witness, address: 10.0.0.9}}}",
    "serial": "links: {lan: {type: lan, network: 10.0.0.0/24}, s: {type: serial, nodes: [n1, n2], device: /dev/cua/a}}",
    "ping": "nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}\n"
    "quorum: {arbiter: ping, targets: [10.0.0.253, 10.0.0.254]}",
    "sites": "nodes: {n1: {addresses: [10.0.0.1], site: a}, n2: {addresses: [10.0.0.2], site: b}}",
    "watchdog": "protection: {watchdog: {type: ipmi}}",
    "zookeeper": "ledger: zookeeper\nzookeeper: {servers: ['10.0.0.9:2181']}",
    "drill": "groups: {g: {nodes: [n1, n2], drill: {}, resources: {x: {type: zfs-replica, dataset: tank/shop}}}}",
    "remote": GROUP % (POOL, "")
    + "cluster_links: {far: {key_file: /k, addresses: [10.1.0.1], send: {up: {group: g}}}}",
    "trap": "alerts: {x: {type: snmp, server: 10.0.0.9, kind: trap, user: u, password_file: /p}}",
}
TEMPLATES = (
    ("resource", RESOURCES, GROUP % ("x: %s", "")),
    ("monitor", MONITORS, GROUP % (POOL, MEMBERS + ", x: %s")),
    ("host-monitor", MONITORS, "monitors: {" + MEMBERS + ", x: %s}"),
    ("fence", FENCES, "fence: {n1: [%s]}"),
    ("alert", ALERTS, "alerts: {x: %s}"),
)
CONFIGS = {
    "single": f"cluster: shop\nmode: single\ngroups: {{g: {{resources: {{{POOL}}}}}}}",
    **{name: BASE + text for name, text in SECTIONS.items()},
    **{
        f"{category}-{name}": BASE + template % family.module(name).EXAMPLE
        for category, family, template in TEMPLATES
        for name in family.names()
    },
}
OPTIONAL_SECTIONS = {"timing", "recovery", "protection", "processes", "memory", "root_disk", "watch"}
#: Keys that these configurations refuse with any value. Others in CONFIGS have them.
REFUSED_KEYS = {"single": CLUSTER_ONLY_KEYS, "witness": ("threshold",), "alert-snmp": ("engine", "auth")}
#: The types without processes refuse these keys, and so state no default for them.
PROCESS_KEYS = {"only_processes", "on_unproven_stop"}
#: The model keeps these keys as None if they are left out. The code that reads them then uses this value.
LATE_DEFAULTS = {
    "background": "false",
    "early_failover": False,
    "end_backup": "false",
    "engine": "cluster",
    "environment": "sundog",
    "fstype": "ufs",
    "ignore": [],
    "repair": "safe",
    "secrets": [],
    "starting_is_bad": "false",
    "sync": "always",
    "timeout": "1m",
    "ttl": "30s",
}


@pytest.fixture(scope="module")
def schema():
    return build_editor_schema("")


def find_sections(schema):
    if isinstance(schema, dict) and schema.get("additionalProperties") is False:
        yield schema
    if isinstance(schema, (dict, list)):
        for child in schema.values() if isinstance(schema, dict) else schema:
            yield from find_sections(child)


def test_every_optional_key_has_a_valid_default_or_describes_it(schema):
    validator = pytest.importorskip("jsonschema").Draft7Validator
    silent = set()
    for section in find_sections(schema):
        is_combination = "of" in section["properties"]  # it refuses the keys of a check
        for name, key in section["properties"].items():
            if "default" in key:
                assert validator(key).is_valid(key["default"]), name
            elif name not in section.get("required", ()) and not is_combination:
                silent.update([] if "Default: " in key.get("description", "") else [name])
    # Cluster mode requires the first two, and a host monitor refuses the others.
    assert silent - PROCESS_KEYS == {"nodes", "links", "resource", "moves", "restart_scope"}


def fill_in(schema, value, refused):
    """Return the value with every stated default."""
    if isinstance(value, list):
        return [fill_in(schema.get("items", {}), item, refused) for item in value]
    if not isinstance(value, dict):
        return value
    if "allOf" in schema:
        schema = schema["allOf"][schema["properties"]["type"]["enum"].index(value["type"])]["then"]
    schema = schema.get("anyOf", [schema])[0]
    keys = schema.get("properties", {})
    filled = {name: key["default"] for name, key in keys.items() if "default" in key and name not in refused}
    sections = {name: {} for name in keys.keys() & OPTIONAL_SECTIONS}
    for name, child in {**sections, **value}.items():
        filled[name] = fill_in(keys.get(name) or schema.get("additionalProperties", {}), child, refused)
    return filled


def flatten(value):
    if dataclasses.is_dataclass(value):
        value = {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    elif hasattr(value, "_asdict"):
        value = value._asdict()
    if isinstance(value, dict):
        return {
            name: LATE_DEFAULTS.get(name) if child is None else flatten(child)
            for name, child in value.items()
            if name not in ("source", "setting_formats", "digest")
        }
    return [flatten(item) for item in value] if isinstance(value, tuple) else value


def build_model(values):
    zone = "create -b\nset zonepath=/shopweb/web1\n"
    result = validate(json.dumps(values), name="cluster.yaml", types=parameters(), fetch=lambda _: zone)
    assert result.cluster, [problem.text for problem in result.problems if problem.severity == "error"]
    return flatten(result.cluster)


@pytest.mark.parametrize("name", CONFIGS)
def test_writing_the_stated_defaults_changes_nothing(schema, name):
    values = yaml.safe_load(CONFIGS[name])
    plain = build_model(values)
    assert build_model(fill_in(schema, values, REFUSED_KEYS.get(name, ()))) == plain
