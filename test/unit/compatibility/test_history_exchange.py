"""A released node and a present one keep the same records of a history that rotates, and read each other's."""

import json
import subprocess
import sys

import pytest

from sundog.incident import history_merge
from unit.components import make_history_store
from unit.incident.long_history import LongHistory

pytestmark = pytest.mark.slow

PROGRAM = """
import json, sys
sys.path.insert(0, sys.argv[1])
from sundog.daemon.history_store import HistoryStore
from sundog.incident import history_merge
history_merge.MAX_RECORDS = 100
store = HistoryStore(sys.argv[2], "shop")
store.merge(json.load(sys.stdin))
print(json.dumps(store.digests()))
"""


@pytest.mark.parametrize("release", [3, 4])
def test_the_digests_agree_though_rotation_splits_a_version(release, library_of, tmp_path_factory, monkeypatch):
    monkeypatch.setattr(history_merge, "MAX_RECORDS", 100)
    past = LongHistory(1_700_000_000.0)
    records = [{**one, "group": f"g{number}"} for one in past.start("db") for number in range(30)] + past.flap("g1", 42)
    old, new = (str(tmp_path_factory.mktemp(name)) for name in ("old", "new"))
    store = make_history_store(new, "shop")
    store.add(records)
    lines = store.page(list(store.digests()), 0)[0] + list(map(json.dumps, records))
    command = [sys.executable, "-I", "-c", PROGRAM, library_of(release), old]
    digests = json.loads(subprocess.check_output(command, input=json.dumps(lines), text=True))
    upgraded = make_history_store(old, "shop")
    upgraded.load()
    assert store.digests() == upgraded.digests()
    assert digests == store.digests() or release == 3  # its digests never match, so it exchanges every bucket
