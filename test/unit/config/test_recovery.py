"""The health check and recovery settings in cluster.yaml."""

import pytest

from sundog.config.load import ValidationResult, validate
from sundog.config.model import Steps, Watch
from sundog.resource import parameters

TEXT = """
cluster: shop
nodes: {n1: {addresses: [10.0.0.1, 10.1.0.1]}, n2: {addresses: [10.0.0.2, 10.1.0.2]}}
links: {lan: {type: lan, network: 10.0.0.0/24}, private: {type: lan, network: 10.1.0.0/24}}
%s
groups:
  web:
    nodes: [n1, n2]
    %s
    resources:
      ip: {type: floating-ip, address: 10.0.0.100/24%s}
"""


def read(cluster: str = "", group: str = "", resource: str = "") -> ValidationResult:
    return validate(
        TEXT % (cluster, group, resource and ", " + resource),
        name="cluster.yaml",
        types=parameters(),
        fetch=lambda name: "",
    )


def messages(reading: ValidationResult) -> list[str]:
    return [str(problem) for problem in reading.problems]


def test_health_checks_are_on_by_default():
    resource = read().cluster.groups["web"].resources[0]
    assert resource.watch == Watch(True, 10, 30)
    assert resource.steps == Steps(2, 600, 1, "nothing", "")


def test_resource_sets_its_health_check_timing():
    resource = read(resource="watch: {every: 1m, within: 5s}").cluster.groups["web"].resources[0]
    assert resource.watch == Watch(True, 60, 5)


@pytest.mark.parametrize("word", ["off", "Off", "no", "'off'"])
def test_watch_off_disables_health_checks(word):
    assert not read(resource=f"watch: {word}").cluster.groups["web"].resources[0].watch.on


def test_watch_on_uses_the_defaults():
    assert read(resource="watch: on").cluster.groups["web"].resources[0].watch == Watch()


def test_unchecked_resource_keeps_its_recovery_for_smf_failures():
    resource = read(resource="watch: off, recovery: {restarts: 1}").cluster.groups["web"].resources[0]
    assert not resource.watch.on and resource.steps.restarts == 1


def test_recovery_is_inherited_key_by_key():
    reading = read(
        "recovery: {restarts: 5, moves: 3, script: /opt/a}",
        "recovery: {moves: 2, final: stop-group}",
        "recovery: {restarts: 0}",
    )
    assert reading.cluster.groups["web"].resources[0].steps == Steps(0, 600, 2, "stop-group", "/opt/a")


@pytest.mark.parametrize(
    ("given", "word"),
    [
        ("watch: {every: 100ms}", "from 1s to 1h"),
        ("watch: 30s", "write off"),
        ("watch: {interval: 10s}", "did you mean 'every'"),
        ("watch: {timeout: 10s}", "did you mean 'within'"),
        ("recovery: {script: tell}", "write it like /opt/ha/notify"),
        ("recovery: {script: /opt/ha/tell --mail ann}", "must not have arguments"),
        ("recovery: {window: 1h}", "it belongs in recovery of the whole cluster"),
        ("watch: {evry: 10s}", "did you mean 'every'"),
        ("watch: [10s]", "not a mapping"),
        ("recovery: {final: reboot}", "nothing or stop-group or reset-host"),
        ("recovery: {restarts: many}", "whole number from 0 to 100"),
        ("watch: {every: 10m}, recovery: {restarts: 3, restart_window: 5m}", "restarted forever"),
    ],
)
def test_error_is_reported_with_position_and_remedy(given, word):
    lines = [line for line in messages(read(resource=given)) if line.startswith("cluster.yaml:11:")]
    assert len(lines) == 1
    assert word in lines[0]


def test_moves_for_a_group_with_one_node_is_a_warning():
    text = TEXT.replace("nodes: [n1, n2]\n    %s", "nodes: [n1]\n    %s") % ("", "recovery: {moves: 1}", "")
    found = validate(text, name="cluster.yaml", types=parameters(), fetch=lambda name: "")
    assert [line for line in messages(found) if "it never fails over" in line][0].startswith(
        "cluster.yaml:9:23: warning: "
    )


def test_changing_watch_or_recovery_stops_nothing():
    from sundog.config.diff import diff

    change = diff(read().cluster, read("", "recovery: {restarts: 4}", "watch: {every: 5s}").cluster)
    assert change.changed == ()
    assert change.live == ("watch",)
