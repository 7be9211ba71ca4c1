"""A parameter that svccfg cannot read is refused with its key."""

import json

import pytest

from sundog.config.load import parse, validate
from sundog.config.validation_errors import ERROR, WARNING
from sundog.errors import SundogError
from sundog.resource import names, parameters
from sundog.resource._callers.smf_instances import service_batch
from sundog.solaris.svccfg import run_batch
from sundog.system.run import CommandResult
from unit.smf_batches import cluster_batch

TEXT = """
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links: {public: {type: lan, network: 10.0.0.0/24}}
groups:
  web:
    nodes: [n1, n2]
    resources:
      app: RESOURCE
"""


def text(**resource):
    return TEXT.replace("RESOURCE", json.dumps(resource, ensure_ascii=False))


def too_long(source, in_force=False):
    reading = validate(source, name="test", types=parameters(), fetch=lambda name: "create -b\n", in_force=in_force)
    return [(one.severity, one.text.split()[0]) for one in reading.problems if "the limit for one value" in one.text]


def accepts(argv, **_):
    return CommandResult(tuple(argv), 0, "", "", False, 0.0)


@pytest.mark.parametrize(("character", "counts"), [("x", 1), ("é", 2), ('"', 2), ("\\", 2), ("$", 3), ("%", 3)])
def test_check_has_the_same_length_limit_as_svccfg(character, counts):
    command = "/bin/abcd " + character * (1008 // counts) + "wxyz"
    fits = text(type="exec", start=command)
    over = text(type="exec", start=command + "x")
    assert too_long(fits) == []
    run_batch(accepts, cluster_batch(parse(fits, name="test", types=parameters(), files={}), set()))
    assert too_long(over) == [(ERROR, "groups.web.resources.app.start")]
    with pytest.raises(SundogError, match="'setprop sundog/start' of web,app is longer"):
        run_batch(accepts, cluster_batch(parse(over, name="test", types=parameters(), files={}), set()))


def test_a_list_counts_as_one_value():
    initiators = [f"iqn.client{number}" for number in range(80)]
    source = text(type="iscsi-target", target="iqn.2010-08.org.example:a", volumes=["tank/a"], initiators=initiators)
    assert too_long(source) == [(ERROR, "groups.web.resources.app.initiators")]


def test_active_configuration_with_a_long_value_still_loads():
    assert too_long(text(type="exec", start="/bin/" + "x" * 2000), in_force=True) == [
        (WARNING, "groups.web.resources.app.start")
    ]


@pytest.mark.parametrize("type_name", ["group", *names()])
def test_the_methods_of_every_type_fit(type_name):
    run_batch(accepts, service_batch(type_name))
