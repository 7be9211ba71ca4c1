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


def said(reading: ValidationResult) -> list[str]:
    return [str(problem) for problem in reading.problems]


def test_without_a_word_every_resource_is_watched():
    resource = read().cluster.groups["web"].resources[0]
    assert resource.watch == Watch(True, 10, 30)
    assert resource.steps == Steps(2, 600, 1, "nothing", "")


def test_a_resource_says_how_it_is_watched():
    resource = read(resource="watch: {every: 1m, within: 5s}").cluster.groups["web"].resources[0]
    assert resource.watch == Watch(True, 60, 5)


@pytest.mark.parametrize("word", ["off", "Off", "no", "'off'"])
def test_the_watch_is_switched_off_by_a_word(word):
    assert not read(resource=f"watch: {word}").cluster.groups["web"].resources[0].watch.on


def test_watch_on_is_the_presets():
    assert read(resource="watch: on").cluster.groups["web"].resources[0].watch == Watch()


def test_what_nobody_looks_at_has_a_recovery_for_what_smf_gives_up():
    resource = read(resource="watch: off, recovery: {restarts: 1}").cluster.groups["web"].resources[0]
    assert not resource.watch.on and resource.steps.restarts == 1


def test_the_nearest_recovery_counts_key_by_key():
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
def test_what_is_wrong_is_said_with_its_place_and_a_remedy(given, word):
    lines = [line for line in said(read(resource=given)) if line.startswith("cluster.yaml:11:")]
    assert len(lines) == 1
    assert word in lines[0]


def test_a_group_of_one_node_is_not_to_move():
    text = TEXT.replace("nodes: [n1, n2]\n    %s", "nodes: [n1]\n    %s") % ("", "recovery: {moves: 1}", "")
    found = validate(text, name="cluster.yaml", types=parameters(), fetch=lambda name: "")
    assert [line for line in said(found) if "it never fails over" in line][0].startswith("cluster.yaml:9:23: warning: ")


def test_another_watch_or_recovery_changes_nothing_that_runs():
    from sundog.config.diff import diff

    change = diff(read().cluster, read("", "recovery: {restarts: 4}", "watch: {every: 5s}").cluster)
    assert change.changed == ()
    assert change.live == ("watch",)
