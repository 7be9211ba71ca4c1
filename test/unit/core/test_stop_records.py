"""The leader's rules for the records of resources that are stopped on request."""

from dataclasses import replace

import pytest

from sundog import resource
from sundog.config.load import parse
from sundog.core.group.dependencies import DependencyState, find_awaited
from sundog.core.lead._resource_stops import prune_stop_records, switch_resource
from sundog.core.ledger import formats
from sundog.core.ledger._resource_stops import StopRecord
from sundog.core.ledger.ledger import ONLINE, GroupEntry, Ledger, Member
from sundog.core.messages.requests import SwitchResource
from virtual.shapes import build_nodes

GROUPS = """
groups:
  web:
    nodes: [n1]
    resources:
      mail: {type: exec, start: /opt/mail}
      shop: {type: exec, start: /opt/shop}
  front:
    nodes: [n1]
    after: [web]
    resources:
      proxy: {type: exec, start: /opt/proxy}
"""
CLUSTER = parse("key_file: /k\n" + build_nodes(1) + GROUPS, name="cluster.yaml", types=resource.parameters(), files={})
BY_ROOT = StopRecord("compromised", "root", 1)


def make_ledger(**records):
    entry = GroupEntry(ONLINE, "n1", 3, "boot", stop_records=records)
    members = {"n1": Member("boot", 1, "1")}
    return Ledger(1, 1, CLUSTER.digest, members, {"web": entry}, format=formats.NEWEST)


def switch(ledger, is_stop, record, may_overrule):
    outcome = switch_resource(SwitchResource("web", "mail", is_stop, record, may_overrule), CLUSTER, ledger)
    return outcome.ledger.groups["web"].stop_records.get("mail")


@pytest.mark.parametrize("is_stop", [True, False])
def test_only_an_operator_changes_the_record_of_another_user(is_stop):
    """The node that has checked the user's rights may have had an older ledger."""
    record = StopRecord("mine", "ann from 192.0.2.7", 2)
    changed = record if is_stop else None
    assert switch(make_ledger(mail=BY_ROOT), is_stop, record, may_overrule=False) == BY_ROOT
    assert switch(make_ledger(mail=BY_ROOT), is_stop, record, may_overrule=True) == changed
    assert switch(make_ledger(mail=replace(BY_ROOT, by="ann")), is_stop, record, may_overrule=False) == changed


@pytest.mark.parametrize("is_halted", [True, False])
def test_finding_of_an_owner_changes_no_request_and_no_later_epoch(is_halted):
    assert switch(make_ledger(mail=BY_ROOT), is_halted, StopRecord("", "ann", 2, halted_in=3), True) == BY_ROOT
    assert switch(make_ledger(), is_halted, StopRecord("", "ann", 2, halted_in=2), True) is None


def test_record_of_a_removed_resource_stays_until_the_change_is_final():
    ledger = make_ledger(mail=BY_ROOT, gone=BY_ROOT)
    on_probation = ledger.with_group("web", replace(ledger.groups["web"], probation="n1/1"))
    assert prune_stop_records(CLUSTER, ledger, is_agreed=False) == ledger
    assert prune_stop_records(CLUSTER, on_probation, is_agreed=True) == on_probation
    assert prune_stop_records(CLUSTER, ledger, is_agreed=True) == make_ledger(mail=BY_ROOT)


def test_record_ends_when_a_rollback_makes_storage_need_its_resource():
    pool = "      data: {type: zpool, pool: tank, needs: [mail]}\n  front:"
    source = "key_file: /k\n" + build_nodes(1) + GROUPS.replace("  front:", pool)
    cluster = parse(source, name="cluster.yaml", types=resource.parameters(), files={})
    ledger = replace(make_ledger(mail=BY_ROOT, shop=BY_ROOT), config_digest=cluster.digest)
    assert list(prune_stop_records(cluster, ledger, is_agreed=False).groups["web"].stop_records) == ["shop"]


def test_dependent_group_waits_only_if_all_applications_are_stopped():
    front = CLUSTER.groups["front"]
    assert find_awaited(front, make_ledger(mail=BY_ROOT), CLUSTER.groups, True) is None
    awaited = find_awaited(front, make_ledger(mail=BY_ROOT, shop=BY_ROOT), CLUSTER.groups, True)
    assert awaited.state is DependencyState.DOWN_FOR_MAINTENANCE
