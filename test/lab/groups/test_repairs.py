"""A node whose datalink has failed and recovered can take the group again: its old failure no longer counts."""

import os
from pathlib import Path

import pytest

from lab.watching import NODES, Watched, groups, lay_out
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
NET = 173


def test_a_group_whose_link_fails_goes_back_to_the_node_whose_link_had_failed_before(tmp_path: Path) -> None:
    wanted = {"db": groups(NET)["db"]}
    with Lab.up(lay_out(tmp_path, f"rp{os.getpid() % 100000}", NET, wanted)) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        site = Watched(lab, NET)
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
