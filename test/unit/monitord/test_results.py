"""The fields that monitord reports with a result: the monitor's key, whether it is unverified, and clean text."""

from sundog.monitor import command
from sundog.monitord.health_state import BAD, LONGEST_TEXT, UNKNOWN, ProbeResult
from sundog.monitord.single_check import check_once
from unit.monitord.test_scheduler import WELL, World, resource


def page(**more):
    return resource("http", start_wait_s=0.0, question="key", **more)


def next_order(world):
    world.now = world.watch.next_at()
    world.watch.run_due(world.now)
    return world.watch.orders[0]


def told(world, name):
    return world.watch.groups["web"].items[name].reported


def test_monitor_is_verified_by_its_own_good_result_or_by_the_coordinator():
    new = World(page=page())
    served = World(page=page())
    failed_over = World(page=page())
    served.pass_s(10)
    failed_over.watch.verified = {"key"}
    assert [next_order(world).verified for world in (new, served, failed_over)] == [False, True, True]
    assert told(served, "page").definition_key == "key"


def test_a_changed_monitor_is_unverified_until_its_first_good_result():
    world = World(page=page())
    world.pass_s(10)
    world.resources["page"] = {**page(params={"url": "http://10.0.0.9/other"}), "question": "other"}
    world.watch.verified = {"key"}
    world.answers["page"] = ProbeResult(UNKNOWN, "status 403")
    world.line()
    world.pass_s(1)
    assert told(world, "page").unverified is True
    assert not next_order(world).verified
    world.answers["page"] = WELL
    world.settle()
    assert told(world, "page").unverified is False


def test_escape_sequences_and_excess_text_are_removed_and_the_remedy_is_kept():
    world = World(db=resource("exec"))
    world.answers["db"] = ProbeResult(
        BAD,
        "\x1b]0;title\x07\x1b[31mrefused\x1b[0m\r\n" + "again " * 1_000_000,
        warning="replica " * 200 + "is behind; see its log",
    )
    world.pass_s(20)
    said = told(world, "db").message
    warning = told(world, "db").warning
    assert said.startswith("refused again") and len(said) <= LONGEST_TEXT
    assert {word.rstrip(".") for word in said.split()} <= {"refused", "again", ""}
    assert warning.endswith("is behind; see its log") and len(warning) <= LONGEST_TEXT


def test_a_commands_output_is_quoted_without_escape_sequences_and_cut_between_words():
    run = "/usr/bin/printf '\\033[1mdatabase\\033[0m" + " unavailable" * 30 + "'; exit 1"
    said = check_once("command", command.Params(run), 60.0, "")["said"]
    assert said.startswith("output: 'database unavailable") and said.endswith("unavailable...' (status 1)")
