"""Names and values of secrets, and which version wins on a host."""

import json

import pytest

from sundog.errors import ConfigProblem, SundogError
from sundog.secret.credential_files import find_named_paths
from sundog.secret.store import MISSING, MODIFIED, OK, OUTDATED, SecretStore, SecretVersion, parse_updates
from sundog.secret.validation import normalise, parse_name


@pytest.fixture
def stores(tmp_path):
    return [SecretStore(str(tmp_path / node / "etc"), str(tmp_path / node / "var")) for node in ("n1", "n2")]


def send(source, target):
    return target.apply(parse_updates(json.loads(json.dumps(source.updates()))))


@pytest.mark.parametrize(
    "raw, text",
    [
        (b"pw", "pw"),
        (b"pw\n", "pw"),
        (b"pw\r\n\r\n", "pw"),
        (b"\xef\xbb\xbfpw\r\n", "pw"),
        (b" p w \n", " p w "),
        ("pä\r\n".encode("utf-16"), "pä"),
        (b"key {\r\n};\r\n", "key {\n};"),
    ],
)
def test_value_is_normalised_from_common_file_formats(raw, text):
    assert normalise(raw, "it") == text


@pytest.mark.parametrize(
    "raw",
    [b"", b"\r\n", b"\nhunter2", b"hunter2\xff", b"hunter2\0", b"hunter2" * 600, b"hunter2\n" * 3000],
    ids=lambda raw: repr(raw[:9]),
)
def test_a_bad_value_is_refused_without_being_quoted(raw):
    with pytest.raises(ConfigProblem) as refused:
        normalise(raw, "it")
    assert "hunter2" not in str(refused.value)


@pytest.mark.parametrize(
    "name",
    [
        "",
        "key",
        "cluster.yaml",
        "files",
        "../shadow",
        "a/b",
        "/etc/shadow",
        ".x",
        "a b",
        "x" * 65,
        "bmc\n",
        "bmc.7.new",
    ],
)
def test_name_must_be_an_unreserved_file_name(name):
    assert parse_name("/etc/sundog/db-password") == "db-password"
    with pytest.raises(ConfigProblem):
        parse_name(name)


def test_the_newest_change_wins_even_with_a_slow_clock(stores):
    one, two = stores
    assert one.change("bmc", "first", "ann", SecretVersion(2**60, "", "x", "")) and not one.change(
        "bmc", "first", "ann"
    )
    assert two.change("bmc", "second", "bob", one.versions()["bmc"])
    assert (send(one, two), send(two, one), send(two, one)) == ([], ["bmc"], [])
    assert one.updates()["bmc"].value == "second\n"


def test_a_node_that_missed_a_removal_does_not_bring_the_secret_back(stores, tmp_path):
    one, two = stores
    one.change("bmc", "first", "ann")
    send(one, two)
    one.change("bmc", None, "ann")
    assert (send(two, one), send(one, two)) == ([], ["bmc"])
    assert list(tmp_path.glob("*/etc/*")) == []
    with pytest.raises(ConfigProblem, match="there is no secret"):
        one.change("bmc", None, "ann")


def test_a_lost_file_comes_back_and_an_edited_one_does_not_spread(stores, tmp_path):
    one, two = stores
    one.change("bmc", "first", "ann")
    send(one, two)
    file = tmp_path / "n2/etc/bmc"
    file.write_text("edited\n")
    assert (two.states()["bmc"][1], two.updates(), send(one, two)) == (MODIFIED, {}, [])
    file.unlink()
    assert (two.states()["bmc"][1], send(one, two), two.states()["bmc"][1]) == (MISSING, ["bmc"], OK)
    file.chmod(0o644)
    assert two.change("bmc", "first", "ann") and file.stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize(
    "plain",
    [
        [],
        {"../x": [[1, "", "", ""], None]},
        {"key": [[1, "", "", ""], None]},
        {"a": [["1", "", "", ""], None]},
        {"a": [[1, "s", "0" * 64, ""], "other"]},
        {"a": None},
    ],
)
def test_malformed_updates_are_refused(plain):
    with pytest.raises(SundogError):
        parse_updates(plain)


@pytest.mark.parametrize("earlier", ["copied by hand", "first\n", "second\n"])
def test_a_file_from_an_earlier_boot_environment_is_replaced(stores, tmp_path, earlier):
    one, two = stores
    file = tmp_path / "n2/etc/bmc"
    file.parent.mkdir(parents=True)
    file.write_text("copied by hand")
    for value in ("first", "second", "third"):
        one.change("bmc", value, "ann")
        send(one, two)
    file.write_text(earlier)
    rebooted = SecretStore(two.etc, two.var)
    assert (rebooted.find_wrong_values(), rebooted.updates()) == ({"bmc": OUTDATED}, {})
    assert (send(one, rebooted), file.read_text()) == (["bmc"], "third\n")
    file.chmod(0o640)
    assert rebooted.find_wrong_values() == {}


def test_a_secret_is_in_use_if_a_command_or_its_script_names_it():
    paths = [f"/etc/sundog/{name}" for name in ("db", "db-password", "mail", "other")]
    commands = ("/opt/db --password=$(cat /etc/sundog/db-password)", "scripts/stop.sh now")
    files = {"scripts/stop.sh": "login </etc/sundog/mail\n", "scripts/other.sh": "cat /etc/sundog/other"}
    assert find_named_paths(paths, commands, files) == paths[1:3]
