"""`sundog import clusterpro` writes all or nothing, keeps passwords apart, and destroys no file."""

import errno
import json
import os
import re
import shutil

import pytest

from sundog.cli.main import run
from sundog.config import install
from sundog.language import PSEUDO
from unit.clusterpro.importer.samples import EQUIVALENT, FOLDER, NETWORKS, PASSWORD, SAMPLE_TODOS, TEXT, line_of


@pytest.fixture
def command(tmp_path, monkeypatch, capsys):
    shutil.copytree(FOLDER, tmp_path / "clp")
    (tmp_path / "clp/clp.conf").write_bytes(EQUIVALENT.encode())
    monkeypatch.chdir(tmp_path)

    def command(*words, out="out", networks=NETWORKS):
        status = run(["import", "clusterpro", "clp", "--out", out, *(f"--network={net}" for net in networks), *words])
        output = "".join(capsys.readouterr())
        assert PASSWORD not in output
        return status, output

    return command


def snapshot(folder):
    return {str(path.relative_to(folder)): path.is_file() and path.read_bytes() for path in folder.rglob("*")}


def test_result_passes_the_check_and_only_the_secret_has_the_password(command, tmp_path):
    status, output = command("--json")
    files = snapshot(tmp_path / "out")
    assert status == 0 and json.loads(output)["elements"] == json.loads(files["report.json"])["elements"]
    assert [name for name, data in files.items() if data and PASSWORD.encode() in data] == ["secrets/psqlw1-password"]
    assert os.stat("out/secrets/psqlw1-password").st_mode & 0o777 == 0o600
    assert run(["check", "--offline", "out/cluster.yaml"]) == 0


def test_defaults_that_sundog_cannot_follow_give_status_1_and_a_valid_result(command, tmp_path):
    (tmp_path / "clp/clp.conf").write_bytes(TEXT.encode())
    status, output = command("--json")
    assert status == 1 and {note["code"] for note in json.loads(output)["todo"]} == set(SAMPLE_TODOS)
    assert run(["check", "--offline", "out/cluster.yaml"]) == 0


def test_earlier_result_is_replaced_only_on_request_and_is_kept(command, tmp_path):
    command()
    (tmp_path / "out/cluster.yaml").write_text("edited")
    before = snapshot(tmp_path / "out")
    assert command()[0] == 2 and snapshot(tmp_path / "out") == before
    assert command("--force")[0] == 0 and snapshot(tmp_path / "out/before-import-1") == before
    assert command("--force", out="clp")[0] == 2


@pytest.mark.parametrize("is_replacing", [False, True])
def test_failed_write_leaves_everything_as_it_was(command, tmp_path, monkeypatch, is_replacing):
    if is_replacing:
        command()
    before = snapshot(tmp_path)

    def fail(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(install, "sync_directory" if is_replacing else "write_synced", fail)
    assert command("--force")[0] == 1 and snapshot(tmp_path) == before


@pytest.mark.parametrize("link", ["scripts", "scripts/failover1", "scripts/failover1/exec-db/start.sh"])
def test_link_that_leaves_the_folder_is_refused(command, tmp_path, link):
    (tmp_path / "clp" / link).rename(tmp_path / "outside")
    (tmp_path / "clp" / link).symlink_to(tmp_path / "outside")
    status, output = command()
    assert status == 2 and f"clp.conf:{line_of('start.sh')}:" in output and not os.path.exists("out")


def test_pipe_and_loop_among_the_scripts_are_reported(command):
    os.mkfifo("clp/scripts/pipe")
    os.symlink("..", "clp/scripts/failover1/loop")
    files = json.loads(command("--json")[1])["files"]
    assert [file["path"] for file in files if file["status"] == "not supported"] == [
        "scripts/failover1/loop",
        "scripts/pipe",
    ]


def test_terminal_is_asked_until_the_answer_is_valid(command, tmp_path, monkeypatch):
    (tmp_path / "clp/clp.conf").write_bytes(EQUIVALENT.replace(PASSWORD, "8000f00d" * 4).encode())
    answers = iter(["", "10.9.0.0/24", " 10.243.0.0/22 "])
    monkeypatch.setattr("sundog.cli.parts.password_prompt.is_interactive", lambda: True)
    monkeypatch.setattr("click.termui.visible_prompt_func", lambda _: next(answers))
    monkeypatch.setattr("click.termui.hidden_prompt_func", lambda _: PASSWORD)
    assert command(networks=())[0] == 0
    assert "10.243.1.100/22" in (tmp_path / "out/cluster.yaml").read_text(encoding="utf-8")
    assert (tmp_path / "out/secrets/psqlw1-password").read_text() == f"{PASSWORD}\n"


def test_the_language_changes_the_displayed_report_but_no_file(command, tmp_path, monkeypatch):
    (tmp_path / "clp/clp.conf").write_bytes(TEXT.encode())
    command(out="english")
    monkeypatch.setenv("LC_MESSAGES", PSEUDO)
    _, output = command()
    assert snapshot(tmp_path / "out") == snapshot(tmp_path / "english")
    settings = re.sub("(?m)^ *#.*", "", (tmp_path / "out/cluster.yaml").read_text())
    prose = re.sub(r"(?m)(  ->  |^    sundog ).*|Sundog", "", output)  # without keys, commands and the product name
    words = set(re.findall("[a-z]{2,}", prose)) - set(re.findall("[a-z]{2,}", TEXT + settings))
    assert words <= {"clp", "conf", "yaml", "out", "secrets"}  # from the names of files
