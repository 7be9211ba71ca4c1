"""Known secrets are removed from the output of root's commands, in any spelling, and wherever the output is cut."""

import base64
import json
import shlex
from urllib.parse import quote

import pytest

from sundog import monitor
from sundog.alert.parts.command_runner import run_to_success
from sundog.alert.parts.reply_quoting import quote_answer
from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.monitor import command
from sundog.monitor.parts.check_errors import quote_output
from sundog.monitor.parts.sql.database_check import DatabaseError, SqlErrorKind
from sundog.net.key_files import read_password
from sundog.resource.parts.application.server_log import quote_line
from sundog.scripts.unavailable_line import find_unavailable_reason
from sundog.secret.store import SecretStore
from sundog.system import _known_secrets
from sundog.system._known_secrets import REMOVED, quote_safely, remove, remove_known, remove_known_from_quotations
from sundog.system._secret_scope import all_secrets
from sundog.system.run import CommandFailed, run

SECRET = "Kqv Zw'Xr\"T/bän&MsLd"


@pytest.fixture
def store(tmp_path, monkeypatch):
    monkeypatch.setattr(_known_secrets, "DIRECTORY", str(tmp_path / "etc"))
    made = SecretStore(str(tmp_path / "etc"), str(tmp_path / "var"))
    made.change("db", SECRET, "root")
    with all_secrets():
        yield made


def failing(output):
    return f"printf '%s\\n' {shlex.quote(output)}; exit 1"


def quote_alert_command(output):
    with pytest.raises(SundogError) as raised:
        run_to_success("page", ["/bin/sh", "-c", failing(output)], "", 30)
    return str(raised.value)


QUOTERS = {
    "server": quote_output,
    "application log": quote_line,
    "database": lambda output: DatabaseError(SqlErrorKind.SETUP, 1, output).what,
    "unavailable line": lambda output: find_unavailable_reason(f"SUNDOG_UNAVAILABLE: {output}"),
    "alert receiver": quote_answer,
    "alert command": quote_alert_command,
    "any command": lambda output: str(CommandFailed(run(["/bin/sh", "-c", failing(output)], timeout_s=30))),
    "command monitor": lambda output: monitor.ask("command", command.Params(failing(output)), 30).detail,
}


@pytest.mark.parametrize("quoter", QUOTERS)
@pytest.mark.parametrize("padding", [0, 108, 188])
def test_no_part_of_a_secret_survives_wherever_the_quotation_is_cut(store, quoter, padding):
    quoted = QUOTERS[quoter](f"{'-' * padding}{SECRET} and more words")
    assert "Kqv" not in quoted and "MsLd" not in quoted
    assert padding or f"{REMOVED} and more" in quoted


@pytest.mark.parametrize(
    "printed",
    [
        json.dumps(SECRET),
        repr(SECRET),
        repr(SECRET.encode()),
        quote(SECRET),
        SECRET.replace("'", "'\\''"),
        SECRET.upper(),
        SECRET.replace("Zw", "\x1b[31mZw\x1b[m"),
    ],
)
def test_secret_is_removed_in_other_spellings(store, printed):
    assert quote_safely(printed).strip("b'\"") == REMOVED


def test_part_of_a_secret_is_not_confirmed(store):
    output = f"{SECRET[5:]}{'-' * 4000}{SECRET[:9]}"
    assert remove_known(output) == output


@pytest.mark.parametrize("quoter, limit", [(quote_safely, _known_secrets.SEARCHED_LENGTH), (quote_output, 8192)])
@pytest.mark.parametrize("text", [SECRET, "any other long text"])
def test_line_that_is_cut_before_the_search_is_dropped(store, quoter, limit, text):
    assert quoter("first\n".ljust(limit - 9) + text).strip("'") == "first"


@pytest.mark.parametrize("most", [None, 5000, 1 << 20])
@pytest.mark.parametrize("blanks", [4090, (32 << 10) - 6])
def test_line_that_is_cut_from_the_output_of_a_command_is_dropped(store, most, blanks):
    script = f"printf '%{blanks}s%s%65526s' '' {shlex.quote(SECRET)} ."
    assert run(["/bin/sh", "-c", script], timeout_s=30, most=most).last_line in ("", "...")


def test_overlapping_secrets_leave_nothing_and_a_second_pass_changes_nothing():
    secrets = ["abcdef", "defghi", "move"]
    assert remove("abcdefghi move", secrets) == remove(f"{REMOVED} {REMOVED}", secrets) == f"{REMOVED} {REMOVED}"


def test_each_line_of_a_secret_is_removed(store):
    store.change("env", "[db]\nPGPASSWORD='hunter2'\nsecond line of it\n}", "root")
    assert remove_known("hunter2, second line of it }") == f"{REMOVED}, {REMOVED} }}"


def test_values_that_were_replaced_or_removed_stay_secret(store):
    store.change("db", "second value", "root")
    store.change("db", None, "root")
    assert remove_known(f"{SECRET} second value") == f"{REMOVED} {REMOVED}"


def test_secret_that_is_replaced_while_a_command_runs_is_removed(store):
    path = store.path("db")
    result = run(["/bin/sh", "-c", f"cat {path}; echo another > {path}"], timeout_s=30)
    assert (result.out, result.last_line) == (f"{SECRET}\n", REMOVED)


def test_password_from_another_directory_is_known_once_it_was_read(store, tmp_path):
    (tmp_path / "password").write_text("elsewhere\n")
    (tmp_path / "password").chmod(0o600)
    assert remove_known(read_password(str(tmp_path / "password"))) == REMOVED


def test_password_that_is_a_common_word_changes_neither_names_nor_decisions(store):
    store.change("db", "space", "root")
    message = join("; ", [msg("{name}: {output}", name="space", output="no space")])
    assert remove_known_from_quotations(message) == f"space: no {REMOVED}"
    error = DatabaseError(SqlErrorKind.FAILURE, "", "No space left on device").to_check_error()
    assert error.unavailable == "no-space"


@pytest.mark.parametrize("before", ["", "u:", "app:", "shop:"])
@pytest.mark.parametrize("after", ["", "\n", ":x"])
def test_secret_is_removed_from_the_base64_of_a_longer_text(store, before, after):
    left = remove_known(base64.b64encode(f"{before}{SECRET}{after}".encode()).decode()).rstrip("=")
    assert len(left.replace(REMOVED, "")) <= (len(before + after) + 4) * 4 / 3


@pytest.mark.parametrize(
    "document",
    ['{\n  "user": "app",\n  "password": "hunter2"\n}', "user: app\npassword: hunter2", "password = hunter2"],
)
def test_value_in_a_structured_secret_is_removed_but_not_its_punctuation(store, document):
    store.change("login", document, "root")
    assert remove_known('{"user": 1, "login": "hunter2"}') == f'{{"user": 1, "login": "{REMOVED}"}}'
