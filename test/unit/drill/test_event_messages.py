"""The events of a drill carry the IDs of their texts."""

from sundog.drill.events import DrillReporter
from sundog.json_lines import decode_line
from sundog.message_codec import restore
from sundog.replication.zfs.invocation import check_result
from sundog.system.run import CommandResult
from unit.untranslated import untranslated


def test_failed_step_is_translated_except_for_the_output_of_its_command(tmp_path):
    result = CommandResult(("zfs",), 1, "", "out of\tspace\n", False, 0.0)
    events = tmp_path / "events"
    with events.open("wb") as file:
        DrillReporter(file.fileno()).run_step("clone", "data", lambda: check_result(result, "create the clone", "tank"))
    event = decode_line(events.read_bytes().splitlines()[-1])
    assert event["text"] == "cannot create the clone tank: out of space"
    assert untranslated(restore(event)["text"]) == "tank out of space"
