"""The current page and those of earlier releases each get the translations that they need."""

import json

import pytest

from sundog.language.matching import read_catalogue
from sundog.language.translation import page_catalogue
from unit.console.console_server import serve


@pytest.mark.translation
def test_released_route_keeps_the_patterns_for_replies_and_the_current_page_loads_none(tmp_path):
    with serve({}, tmp_path) as console:
        client = console.stranger()
        released = json.loads(client.get("/language/ja.json").text)
        assert released.items() >= read_catalogue("ja").items()
        assert {"Review and apply", "the name of the VNIC"} <= released.keys()
        assert json.loads(client.get("/language/en.json").text) == {}
        assert json.loads(client.get("/language/ja.page.json").text) == page_catalogue("ja")
