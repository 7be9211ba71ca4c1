"""A rename updates everything that names the object, and nothing else."""

import re

import pytest

from sundog.config import references, schema
from sundog.config.fields import Name
from sundog.config.schema_shapes import ListOf, Named, Scalar, Section, Switch, Typed
from sundog.config.sections.clusterpro_names import PartName
from sundog.errors import ConfigProblem
from sundog.resource import parameters

#: Every object is called `x`. A mark such as <node> says which of them is meant.
MARKED = """\
cluster: x   # x
nodes:
  <node>: {addresses: [10.0.0.1]}
links:
  line: {type: serial, nodes: [<node>, n2], devices: {<node>: /dev/cua/a}}
  <disk>: {type: disk, devices: {<node>: /dev/rdsk/x}}
quorum:
  holders:
    <disk>: {type: disk, devices: {<node>: /dev/rdsk/x}}
networks: {<network>: 10.5.0.0/16}
protection: {watchdog: {type: ipmi, addresses: {<node>: 10.9.0.1}}}
fence:
  <node>: [{type: scsi, devices: {<node>: [/dev/rdsk/x]}}]
groups:
  <group>:
    nodes:
      - <node>   # first
    resources:
      <resource>: {type: zfs-replica, dataset: x, link: <network>}
      zone: {type: zone, zone: x, needs: [<resource>]}
    monitors:
      <monitor>: {type: tcp, resource: <resource>, zone: x}
      both: {type: all, of: [<monitor>]}
  other:
    nodes: any
    together: [<group>]
    apart: [<group>]
    after: [<group>]
    resources: {x: {type: zpool, pool: x}, ip: {type: floating-ip, needs: [x]}}
monitors: {<host>: {type: swap}, one: {type: any, of: [<host>]}}
alerts: {x: {type: syslog, groups: [<group>]}}
cluster_links:
  x:
    send: {x: {group: <group>}}
    receive: {x: {groups: [<group>], restart: <resource>}, y: {groups: [other], restart: x}}
clusterpro:
  servers: [{name: x, node: <node>}]
  heartbeats: [{name: x, link: <disk>}]
  groups: [{name: x, group: <group>}]
  resources: [{name: x, resource: <group>.<resource>}, {name: y, resource: other.x}]
  monitors: [{name: x, checks: [<group>.<monitor>, <group>.<resource>, <host>]}]
"""
#: These two share a namespace with another object.
NAMES = {"monitor": "m", "network": "net"}


def named(**names):
    return re.sub(r"<(\w+)>", lambda mark: {**NAMES, **names}.get(mark[1], "x"), MARKED)


@pytest.mark.parametrize(
    "mark, path",
    [
        ("node", "nodes.x"),
        ("group", "groups.x"),
        ("resource", "groups.x.resources.x"),
        ("monitor", "groups.x.monitors.m"),
        ("host", "monitors.x"),
        ("network", "networks.net"),
        ("disk", "links.x"),
        ("disk", "quorum.holders.x"),
    ],
)
def test_a_rename_updates_exactly_the_references(mark, path):
    assert references.with_object_renamed(named(), path.split("."), "new") == named(**{mark: "new"})


@pytest.mark.parametrize("name, error", [("other", "is taken"), ("a.b", "is not a name"), ("", "is not a name")])
def test_a_bad_name_is_refused(name, error):
    with pytest.raises(ConfigProblem, match=error):
        references.with_object_renamed(named(), ["groups", "x"], name)


def places_of_names(shape, path):
    if isinstance(shape, Scalar) and shape.kind in (Name, PartName):
        yield ".".join(path)
    elif isinstance(shape, (ListOf, Named)):
        yield from places_of_names(shape.item, [*path, "*"])
    elif isinstance(shape, Section):
        for name, key in shape.keys.items():
            yield from places_of_names(key.shape, [*path, name]) if name != "type" else ()
    elif isinstance(shape, (Typed, Switch)):
        for section in shape.kinds.values() if isinstance(shape, Typed) else [shape.section]:
            yield from places_of_names(section, path)


def test_every_key_that_holds_a_name_is_known_as_a_reference():
    known = {reference.place.replace("GROUP", "*") for reference in references.REFERENCES}
    known |= {*references.QUALIFIED_PLACES, references.RESTART_PLACE}
    # A host monitor has no resource, and `sundog check` refuses that key.
    others = {"cluster", "zookeeper.user", "monitors.*.resource"}
    assert set(places_of_names(schema.cluster_shape(parameters()), [])) - known == others
