"""The page gets the translations that it needs."""

import json

import pytest

from sundog.language.translation import page_catalogue
from unit.console.console_server import serve


@pytest.mark.translation
def test_page_loads_its_catalogue(tmp_path):
    with serve({}, tmp_path) as console:
        client = console.stranger()
        assert json.loads(client.get("/language/ja.page.json").text) == page_catalogue("ja")
