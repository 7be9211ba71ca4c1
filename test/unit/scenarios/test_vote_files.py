"""A node whose vote file is lost, or restored from an older copy, while a group runs."""

import pytest

from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow

NODES = ("n1", "n2", "n3")


def wait_for_new_store_id(site, name, store_id):
    """Wait until the voter answers with a store ID other than `store_id`, and return the new one."""
    return str(
        site.until(
            f"{name} is accepted with a new store ID",
            lambda: next(
                (
                    one["life"]
                    for one in [site.holder("n1", name)]
                    if one.get("life") not in (None, "", store_id) and one["state"] == "answers"
                ),
                None,
            ),
        )
    )


@scenario
def test_node_that_lost_its_vote_file_votes_again_with_a_new_store_id(tmp_path):
    site = VirtualSite(tmp_path, NODES).boot()
    vote_file = site.lab.path("n3", "/var/sundog/ledger")
    server = site.method_runs("n1")
    store_id = site.holder("n1", "n3")["life"]
    site.disable("n3")
    vote_file.unlink()
    site.start("n3")
    assert wait_for_new_store_id(site, "n3", store_id).endswith("+")
    assert site.owner("n2") == "n1" and site.method_runs("n1") == server


@scenario
def test_node_with_an_older_vote_file_does_not_vote_until_the_file_is_removed(tmp_path):
    site = VirtualSite(tmp_path, NODES).boot()
    vote_file = site.lab.path("n3", "/var/sundog/ledger")
    server = site.method_runs("n1")
    store_id = site.holder("n1", "n3")["life"]
    site.disable("n3")
    copy = vote_file.read_bytes()
    site.start("n3")
    site.until("n3 answers", lambda: site.holder("n3", "n3").get("state") == "answers")
    site.disable("n3")
    vote_file.write_bytes(copy)
    site.start("n3")
    site.until("n3 distrusts its vote file", lambda: site.said("VOTE-DISTRUSTED", "n3"))
    site.until(
        "n3 is silent as a voter", lambda: site.holder("n1", "n3").get("state") in ("silent", "has not answered yet")
    )
    assert site.quorum("n3")["this_node"]["votes"] is False
    site.disable("n3")
    vote_file.unlink()
    site.start("n3")
    assert wait_for_new_store_id(site, "n3", store_id).endswith("+")
    assert site.owner("n2") == "n1" and site.method_runs("n1") == server
