"""Messages that come from tables and rules keep their IDs."""

import pytest

from sundog.clusterpro.importer.elements import NOTHING_TO_DO
from sundog.clusterpro.importer.sections import settings
from sundog.language.translation import translate
from sundog.monitord.health_state import BAD, GOOD, PROBE, HealthState, ProbeResult
from sundog.monitord.retry_rules import TIMEOUT_WARNING, RetryRules


@pytest.mark.translation
def test_retries_and_tolerated_timeouts_are_translated():
    state = RetryRules(3, 60, "warn").next_state(HealthState(GOOD), PROBE, ProbeResult(BAD, "X"), 0)
    assert translate(state.text, "ja") == "3 回中 1 回目の監視が失敗しました: X"
    assert "timed out" not in translate(TIMEOUT_WARNING, "ja")


@pytest.mark.translation
def test_the_importers_table_of_unsupported_settings_is_translated():
    texts = {text or NOTHING_TO_DO for pair in settings._UNSUPPORTED.values() for text in pair}
    assert {text for text in texts if translate(text, "ja").isascii()} == set()
