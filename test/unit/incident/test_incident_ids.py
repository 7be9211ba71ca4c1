"""An ID in an old alert never comes to mean another incident."""

import pytest

from sundog.incident import history_merge, queries
from unit.components import make_history_store
from unit.incident.long_history import LongHistory


@pytest.mark.parametrize("later", [0, 95])
def test_the_oldest_incidents_keep_their_ids_when_earlier_ones_are_rotated_out(tmp_path, monkeypatch, later):
    monkeypatch.setattr(history_merge, "MAX_RECORDS", 200)
    past = LongHistory(1_700_000_000.0)
    make_history_store(str(tmp_path), "shop").add(past.flap("web", 150) + past.start("app") + past.flap("app", later))
    listed = [one["id"] for one in queries.incidents(str(tmp_path), 999, group="web")["incidents"]]
    assert listed == [f"0-n1+{number}" for number in range(51 + later, 150)]
