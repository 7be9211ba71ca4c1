"""The quota of a dataset resource changes while it runs."""

import pytest

from sundog.config.diff import resources_to_stop
from sundog.config.fields import Size
from sundog.core.ledger.ledger import Ledger
from sundog.daemon.config.change_validation import check_live_keys
from sundog.resource import dataset
from unit import scripted
from unit.daemon.config_changes.test_node_checks import WITH_DATASET, cluster


def test_quota_changes_without_a_restart():
    old = cluster(WITH_DATASET)
    new = cluster(WITH_DATASET.replace("tank/orders", "tank/orders, quota: 1G"))
    assert not any(resources_to_stop(old, new, name) for name in old.groups)
    check_live_keys(new, Ledger(), old)


@pytest.mark.parametrize(
    "configured, set_mib",
    [(["4M", "4M"], []), (["4M", "6M", "6M"], [6]), (["9M"], [9]), ([None, "4M"], [4]), (["8M", None], [])],
)
def test_only_a_change_of_the_configuration_lowers_a_quota(monkeypatch, configured, set_mib):
    monkeypatch.setattr(dataset, "_followed_quotas", {})
    host, script = scripted.host(zfs_get=(0, f"quota\t{8 << 20}\n", ""), zfs_set=(0, "", ""))
    for quota in configured:
        dataset.maintain_resource(host, dataset.Params(dataset.DatasetName("tank/orders"), quota=quota and Size(quota)))
    expected = [f"zfs set quota={size << 20} tank/orders" for size in set_mib]
    assert [line for line in script.asked if line.startswith("zfs set")] == expected
