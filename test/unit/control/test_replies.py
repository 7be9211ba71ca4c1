"""The reply types, their schemas, and the validation of every real coordinator's replies against them."""

import asyncio
import subprocess
import sys
from unittest.mock import AsyncMock, Mock

import jsonschema
import pytest

from sundog.control.operation_table import OPERATIONS
from sundog.control.replies.schema import build_components, find_records, list_fields
from sundog.control.replies.table import REPLY_TYPES, TOP_LEVEL_TYPES
from sundog.daemon.components import Daemon
from sundog.daemon.operations import ClientCall
from unit.replies import checked_replies, reply_errors

RIGHTS = {"read": True, "manage": False, "configure": False, "groups": ["web"]}


def test_every_operation_has_a_reply_type():
    assert set(REPLY_TYPES) == set(OPERATIONS)


def test_every_type_has_a_unique_name_and_describes_itself_and_its_fields():
    records = find_records(TOP_LEVEL_TYPES)
    assert len({record.__name__ for record in records}) == len(records)
    for record in records:
        assert record.__doc__, record
        assert all(field.description.endswith(".") for field in list_fields(record)), record


def test_exact_schemas_are_valid_json_schema():
    jsonschema.Draft202012Validator.check_schema({"$defs": build_components(TOP_LEVEL_TYPES, exact=True)})


@pytest.mark.parametrize(
    ("rights", "paths"),
    [
        (RIGHTS, []),
        ({**RIGHTS, "unknown": 1}, ["$.rights:"]),
        ({"read": True, "manage": False, "configure": False}, ["$.rights:"]),
        ({**RIGHTS, "groups": [1]}, ["$.rights.groups[0]:"]),
    ],
)
def test_unknown_missing_and_mistyped_fields_are_errors(rights, paths):
    errors = reply_errors("rights", {"ok": True, "user": "ann", "rights": rights})
    assert [error.split()[1] for error in errors] == paths


def test_optional_field_may_be_absent():
    assert reply_errors("outcome", {"ok": True}) == reply_errors("outcome", {"ok": True, "again": False}) == []


def test_wrong_reply_of_a_real_coordinator_fails_the_test(monkeypatch):
    call = ClientCall(Mock(daemon=Mock(spec=Daemon)), Mock(), Mock(), 0)
    call.name = "network"
    with monkeypatch.context() as patch:
        patch.setattr(ClientCall, "send_reply", AsyncMock())  # Hides the wrong reply from the check around this test.
        with pytest.raises(AssertionError, match="'unknown' was unexpected"), checked_replies():
            asyncio.run(call.send_reply({"ok": True, "unknown": 1}))


def test_methods_and_the_command_do_not_import_the_reply_types():
    program = "import sys, sundog.method, sundog.cli.main, sundog.cli.status; print(*sys.modules)"
    modules = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stdout.split()
    assert "sundog.control.client" in modules
    assert "sundog.control.replies" not in modules
