"""A node whose datalink has failed and recovered can take the group again: its old failure no longer counts."""

import os
from pathlib import Path

import pytest

from lab.serving_site import NODES, ServingSite, groups, write_lab_files
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
NET = 173


def test_group_fails_over_to_a_node_whose_link_has_recovered(tmp_path: Path) -> None:
    wanted = {"db": groups(NET)["db"]}
    with Lab.up(write_lab_files(tmp_path, f"rp{os.getpid() % 100000}", NET, wanted)) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        site = ServingSite(lab, NET)
        site.begin(wanted)
        first, second = site.places("db")
        site.fit("db", second)
        site.well("db", "ip")

        lab.unplug(first, "net0")
        site.serves("db", second, 90)
        assert [one["node"] for one in site.entry("db", second)["failures"]] == [first]
        lab.plug(first, "net0")
        site.well("db", "ip")

        lab.unplug(second, "net0")
        site.serves("db", first, 90)
        assert [one["node"] for one in site.entry("db", first)["failures"]] == [second]
        assert {one["node"] for one in site.entries("FAILURE-CLEARED")} == {first}
