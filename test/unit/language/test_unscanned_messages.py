"""Messages that the search of the source does not find have their Japanese too."""

from sundog.clusterpro.importer.sections import settings
from sundog.language import translate_line
from sundog.monitord.health_state import BAD, GOOD, PROBE, HealthState, ProbeResult
from sundog.monitord.retry_rules import TIMEOUT_WARNING, RetryRules


def test_retries_and_tolerated_timeouts_are_translated():
    state = RetryRules(3, 60, "warn").next_state(HealthState(GOOD), PROBE, ProbeResult(BAD, "X"), 0)
    assert translate_line(state.text, "ja") == "3 回中 1 回目の監視が失敗しました: X"
    assert "timed out" not in translate_line(TIMEOUT_WARNING, "ja")


def test_the_importers_table_of_unsupported_settings_is_translated():
    texts = {text for pair in settings._UNSUPPORTED.values() for text in pair}
    assert {text for text in texts if translate_line(text, "ja").isascii()} == set()
