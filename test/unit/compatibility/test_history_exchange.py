"""A node of the last release and a present one keep the same records of a history that rotates."""

import json
import subprocess
import sys

import pytest

from sundog.incident import history_merge
from unit.compatibility.releases import COMMITS
from unit.components import make_history_store
from unit.incident.long_history import LongHistory

pytestmark = pytest.mark.slow

PROGRAM = """
import json, sys
sys.path.insert(0, sys.argv[1])
from sundog.daemon._history.history_store import HistoryStore
from sundog.incident import history_merge
history_merge.MAX_RECORDS = 100
store = HistoryStore(sys.argv[2], "shop")
store.merge(json.load(sys.stdin))
print(json.dumps(store.digests()))
"""


def test_the_digests_agree_though_rotation_splits_a_version(library_of, tmp_path_factory, monkeypatch):
    monkeypatch.setattr(history_merge, "MAX_RECORDS", 100)
    past = LongHistory(1_700_000_000.0)
    records = [{**one, "group": f"g{number}"} for one in past.start("db") for number in range(30)] + past.flap("g1", 42)
    old, new = (str(tmp_path_factory.mktemp(name)) for name in ("old", "new"))
    store = make_history_store(new, "shop")
    store.add(records)
    lines = store.page(list(store.digests()), 0)[0] + list(map(json.dumps, records))
    command = [sys.executable, "-I", "-c", PROGRAM, library_of(max(COMMITS)), old]
    digests = json.loads(subprocess.check_output(command, input=json.dumps(lines), text=True))
    upgraded = make_history_store(old, "shop")
    upgraded.load()
    assert store.digests() == upgraded.digests()
    assert digests == store.digests()
