"""What a host forgets when it exports a shared pool."""

from pathlib import Path

from sundog.replication import shared_pool


def test_intent_logs_are_replayed_even_if_the_next_import_is_by_hand(tmp_path):
    marker = Path(shared_pool.replay_marker("tank/db", str(tmp_path)))
    with shared_pool.pool_guard("tank/db", str(tmp_path)).receiving(0):
        marker.parent.mkdir()
        marker.touch()
    with shared_pool.excluding_replication("tank", str(tmp_path)):
        assert marker.exists()
    assert not marker.exists()
