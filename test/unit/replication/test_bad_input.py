"""A standby that cannot receive is shown with a cause and its remedy. Bad keys are in unit/config/test_replicas.py."""

import pytest

from sundog.daemon.replication.replica_status import describe_fault
from sundog.replicad.faults import classify_error
from sundog.replication import model
from sundog.replication.planning.standby import plan_round
from sundog.replication.store import store_name
from sundog.replication.zfs.interface import ZfsError, ZfsFailure

ROOT = "tank/shop"
MANIFEST = model.Manifest(
    model.Round(7, 1, 1), "illumos", (model.ManifestDataset("", (model.ManifestSnapshot("sundog-7", 7),)),)
)


def standby(*datasets, stream_format="illumos"):
    return model.PoolView(model.Tree(ROOT, datasets), model.Tree(store_name(ROOT)), stream_format)


def shown_cause(error):
    return describe_fault(classify_error(error, "n2"))


@pytest.mark.parametrize(
    ("view", "code", "remedy"),
    [
        (standby(model.Dataset(ROOT)), "foreign-data", f"zfs rename {ROOT} "),
        (standby(model.Dataset(ROOT, (model.Snapshot("sent-by-hand", 7),))), "foreign-data", f"zfs rename {ROOT} "),
        (standby(model.Dataset(ROOT, is_volume=True)), "foreign-data", f"zfs rename {ROOT} "),
        (standby(stream_format="solaris"), "mixed-platforms", "only Solaris nodes or only illumos nodes"),
    ],
)
def test_a_round_is_refused_before_any_step(view, code, remedy):
    with pytest.raises(model.PlanRefused) as refused:
        plan_round(view, MANIFEST)
    cause = shown_cause(refused.value)
    assert cause["code"] == code and cause["detail"].startswith("n2: ") and remedy in cause["remedy"]


def test_an_empty_standby_accepts_the_same_round():
    assert plan_round(standby(), MANIFEST).steps


def test_a_full_standby_is_named_in_the_remedy():
    cause = shown_cause(ZfsError(ZfsFailure.NO_SPACE, "receive", f"{ROOT}@sundog-7", "out of space"))
    assert cause["code"] == "no-space" and "free space in the pool on n2" in cause["remedy"]
