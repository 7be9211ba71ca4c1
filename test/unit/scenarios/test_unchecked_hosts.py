"""A host that cannot be checked is not clear: it holds back strays and additions, until it answers or is off."""

import pytest

from sundog.kinds import Activity
from unit.scenarios.test_moves_by_hand import Shop
from unit.scenarios.test_release import FILES, SECOND_POOL, Operator, pools_are_found  # noqa: F401 (a fixture)
from virtual import threads
from virtual.site import scenario

pytestmark = pytest.mark.slow

CONFIRM = "sundog fence confirm n2"


def silence(site, node="n2"):
    site[node].disable()
    site.until("it has left", lambda: not site["n3"].run.node.ledger.members[node].joined, 60)


def release(folder):
    ann = Operator(folder)
    ann.applies(FILES)
    assert ann.types("group remove files --keep-running --yes")["ok"]
    return ann


def apply(ann, groups, options=""):
    ann.file.write_text(ann.text + groups)
    return ann.types(f"apply {ann.file} {options}")


def read_released(ann):
    return ann.site["n3"].run.node.ledger.released


# ---- strays


@scenario
def test_stray_of_a_node_without_coordinator_blocks_until_the_host_is_confirmed_off(tmp_path):
    site = Shop(tmp_path)
    site.sh("n1", "sundog group suspend shop --for 20s --reason work")
    site.move("n2", "app")
    site.await_report()
    silence(site)
    threads.sleep(300)
    assert site.count_starts("app") == [1, 0, 0]
    assert CONFIRM in " ".join(site.sh("n1", "sundog status", check=False).split())
    assert CONFIRM in site.run("n1", "sundog node remove n2").err
    site["n2"].power_off()
    site.sh("n1", f"{CONFIRM} --yes")
    site.until("it runs on its owner again", lambda: site.count_starts("app") == [2, 0, 0], 90)


@scenario
def test_stray_that_its_node_can_no_longer_check_stays(tmp_path):
    site = Shop(tmp_path)
    site.sh("n1", "sundog group offline shop")
    site.by_hand.add(("n2", "app"))
    site.await_report()
    site["n2"].smf.run_probe = lambda resource: None
    threads.sleep(300)
    assert [stray.node for stray in site.entry().strays] == ["n2"]


@pytest.mark.parametrize("name", ["app", "pool"])
@scenario
def test_new_owner_finds_a_stray_that_is_newer_than_its_last_scan(tmp_path, name):
    site = Shop(tmp_path)
    standby = site["n2"]

    class AtTheLastMoment(set):
        def __contains__(self, copy):
            return copy == ("n2", name) and standby.run.node.ledger.groups["shop"].owner == "n2"

    site.by_hand = AtTheLastMoment()
    site["n1"].reset()
    threads.sleep(40)
    assert not site.method_runs("n2", name) and not site.method_runs("n3", name)
    site.by_hand = set()
    site.until("the group starts", lambda: site.owner("n2") == "n2", 30)


# ---- additions


@pytest.mark.parametrize("line", ["rollback", "rollback --yes", "apply {file}"])
@scenario
def test_released_group_is_not_added_again_while_its_host_cannot_be_checked(tmp_path, line):
    ann = release(tmp_path)
    silence(ann.site)
    ann.file.write_text(ann.text + FILES)
    reply = ann.types(line.format(file=ann.file))
    assert not reply["ok"] and CONFIRM in reply["error"] + reply["remedy"]
    assert CONFIRM in ann.types(f"diff {ann.file}")["refusal"]
    assert not ann.resource("data", "n1").runs
    ann.site["n2"].enable()
    ann.site.until("it is back", lambda: ann.site["n2"].is_member, 60)
    ann.applies(FILES)
    ann.site.until("the record has ended", lambda: not read_released(ann), 5)


@scenario
def test_one_confirmation_serves_all_later_changes_and_leaders(tmp_path):
    ann = release(tmp_path)
    silence(ann.site)
    ann.site["n2"].power_off()
    ann.site.until("its lease has expired", lambda: ann.types("fence confirm n2 --yes")["ok"], 60)
    for node in ("n1", "n3"):
        ann.site[node].coordinator.kill()
        ann.site.start(node)
    ann.site.until("a leader is back", lambda: ann.site["n3"].is_member and ann.site["n3"].run.node.leader, 60)
    assert apply(ann, FILES)["ok"] and apply(ann, FILES + SECOND_POOL)["ok"]
    ann.sees_online("n1")
    assert not read_released(ann)


@pytest.mark.parametrize("is_silent", [False, True])
@scenario
def test_host_of_a_release_is_asked_although_the_group_no_longer_names_it(tmp_path, is_silent):
    ann = release(tmp_path)
    elsewhere = FILES.replace("[n2, n1]", "[n1, n3]")
    if is_silent:
        silence(ann.site)
    assert "n2" in apply(ann, elsewhere)["error"]
    ann.resource("data").is_active = False
    ann.resource("ip").is_active = False
    assert apply(ann, elsewhere)["ok"] != is_silent


@scenario
def test_removal_of_a_node_ends_the_record_of_its_releases(tmp_path):
    ann = release(tmp_path)
    assert list(read_released(ann)) == ["n2"]
    assert ann.types("node remove n2")["ok"]
    ann.site.until("the record has ended", lambda: not read_released(ann))


@scenario
def test_absent_node_holds_back_only_the_groups_that_name_it(tmp_path):
    ann = Operator(tmp_path)
    ann.resource("data").is_active = False
    silence(ann.site)
    assert not apply(ann, FILES)["ok"]
    assert apply(ann, FILES.replace("[n2, n1]", "[n1, n3]"))["ok"]


@scenario
def test_stray_of_a_silent_node_is_not_added_again_under_another_name(tmp_path):
    ann = Operator(tmp_path)
    ann.applies(FILES)
    assert ann.types("group offline files")["ok"]
    ann.resource("data").is_active = True
    ann.site.until("it is reported", lambda: ann.site["n3"].run.node.ledger.groups["files"].strays)
    silence(ann.site)
    assert ann.types("group remove files --yes")["ok"]
    reply = apply(ann, FILES.replace("files:", "docs:").replace("[n2, n1]", "[n1, n3]"))
    assert CONFIRM in reply["error"] + reply["remedy"]


@scenario
def test_resource_is_not_added_while_a_node_fails_to_check_it(tmp_path):
    ann = Operator(tmp_path)
    ann.site["n2"].smf.check_activity = lambda queries: {}
    assert "n2, which cannot be checked" in apply(ann, FILES)["error"]


@scenario
def test_new_group_waits_for_a_copy_that_cannot_be_adopted(tmp_path):
    ann = Operator(tmp_path)
    found = Activity("the pool is imported under another name", "zpool export")
    ann.site["n2"].smf.check_activity = lambda queries: dict.fromkeys(range(len(queries)), found)
    apply(ann, FILES.replace("[n2, n1]", "[n1, n2]"))
    assert not ann.resource("data", "n1").runs
