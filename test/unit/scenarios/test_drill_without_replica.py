"""A drill of a group on shared disks leads to the commands that can test that group."""

import json

import pytest

from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow


@scenario
def test_the_refusal_names_the_preflight(tmp_path):
    site = VirtualSite(tmp_path, ("n1", "n2", "n3")).boot()
    refusal = json.loads(site.run("n1", "sundog drill tcp --json").out)
    assert refusal["code"] == "not-replicated" and "sundog preflight tcp" in refusal["remedy"]
