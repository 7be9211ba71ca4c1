"""A share or target needs an access list, or `access: all`. A stored configuration without either still opens."""

import pytest

from sundog.config.diff import diff
from sundog.config.load import parse, validate
from sundog.config.share_access import require_access_lists, write_access_keys
from sundog.config.validation_errors import ERROR
from sundog.errors import ConfigProblem
from sundog.resource import parameters

CLUSTER = """\
cluster: shop
nodes:
  n1: {addresses: [10.0.0.1]}
  n2: {addresses: [10.0.0.2]}
links:
  lan: {type: lan, network: 10.0.0.0/24}
groups:
  files:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank}
      # for the office
      share: {needs: [data], %s}
"""
NFS = "type: nfs-share, path: /tank/files"
SMB = "type: smb-share, path: /tank/files, name: files"
ISCSI = "type: iscsi-target, target: 'iqn.2026-01.com.example:shop', volumes: [tank/disk]"
OPEN = [
    NFS,
    SMB,
    ISCSI,
    f"{ISCSI}, sync: always",
    f"{SMB}, options: guestok=true",
    *(
        f"{NFS}, options: '{options}'"
        for options in ("rw", "ro", "root=admin", "none=guest", "ro,rw=admin", "sec=krb5", "sec=sys,rw=a,sec=krb5")
    ),
    f"{NFS}, options: 'root=admin,sec=krb5,rw=a'",
    f"{NFS}, options: 'rw=a,secure'",
    *(f"{share}, options: '{options}'" for share in (NFS, SMB) for options in ("rw=", "rw=a,ro=")),
]
LIMITED = [
    *(f"{NFS}, options: '{options}'" for options in ("rw=@10.0.0.0/24", "ro=a,root=a", "anon=0,sec=krb5,rw=a", "rw=*")),
    f"{SMB}, options: 'rw=a'",
    f"{ISCSI}, host_groups: [esx]",
    f"{ISCSI}, initiators: ['iqn.2026-01.com.example:client']",
    "type: nfs-share, dataset: tank",
]


def list_errors(text):
    problems = validate(text, name="cluster.yaml", types=parameters(), fetch=str).problems
    return [problem for problem in problems if problem.severity == ERROR]


def open_stored(keys):
    return parse(CLUSTER % keys, name="cluster.yaml", types=parameters(), files={})


@pytest.mark.parametrize("keys", OPEN)
def test_new_resource_without_an_access_list_is_refused_unless_it_says_all(keys):
    (error,) = list_errors(CLUSTER % keys)
    assert error.mark.line == 13 and "files.share" in error.text and "access: all" in error.remedy
    assert list_errors(CLUSTER % f"{keys}, access: all") == []


@pytest.mark.parametrize("keys", LIMITED)
def test_resource_with_an_access_list_needs_no_key_and_takes_none(keys):
    assert list_errors(CLUSTER % keys) == []
    assert len(list_errors(CLUSTER % f"{keys}, access: all")) == 1


@pytest.mark.parametrize("keys", [NFS, SMB, ISCSI])
def test_migration_keeps_the_comments_and_changes_no_resource(keys):
    stored = open_stored(keys)
    text = write_access_keys(stored)
    assert text == CLUSTER % f"{keys}, access: all"
    migrated = open_stored(f"{keys}, access: all")
    assert migrated.groups == stored.groups and not diff(stored, migrated).changed
    assert migrated.unconfirmed_shares == ()


def test_lenient_parser_cannot_open_a_new_or_limited_share():
    stored = open_stored(NFS)
    require_access_lists(stored, stored)
    for active in (None, open_stored(LIMITED[0])):
        with pytest.raises(ConfigProblem, match="files.share"):
            require_access_lists(stored, active)
