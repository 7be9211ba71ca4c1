"""A standby's files are compared with the owner's, and neither the record nor the result reveals a secret."""

import os
import shutil

import pytest

from sundog.resource.parts import _file_comparison
from sundog.resource.parts._file_comparison import FileComparison
from unit.resource.application.servers import public_directory

TENANT = 54321
SETTINGS = "listen 443;\n  ssl on;\n"


@pytest.fixture
def file():
    top = public_directory()
    yield top / "file"
    shutil.rmtree(top)


@pytest.mark.parametrize(
    "standbys, differs",
    [
        (SETTINGS, False),
        ("# edited\nlisten 443;\n\n\t# on purpose\nssl on;", False),
        ("listen 443;\n  ssl off;\n", True),
        ("listen 443;\n# ssl on;\n", True),
        ("", True),
        ("listen 80; # sundog_local\n", False),
    ],
)
def test_only_the_settings_of_a_configuration_count(file, standbys, differs):
    comparison = FileComparison(is_configuration=True)
    file.write_text(SETTINGS)
    record = comparison.describe([str(file)])
    file.write_text(standbys)
    assert comparison.find_different([str(file)], record) == [str(file)] * differs


def test_the_record_depends_on_the_cluster_key(file, tmp_path, monkeypatch):
    file.write_text("#secret")
    first = FileComparison().describe([str(file)])
    monkeypatch.setattr(_file_comparison, "KEY_PATH", str(tmp_path / "key"))
    assert FileComparison().describe([str(file)]) == ""
    (tmp_path / "key").write_text("another key")
    second = FileComparison().describe([str(file)])
    assert set(first.replace("=", " ").split()).isdisjoint(second.replace("=", " ").split())
    file.write_text("#other")
    assert FileComparison().find_different([str(file)], first) == [], "a key change is no difference of the files"
    assert FileComparison().find_different([str(file)], second) == [str(file)]


def test_a_file_that_the_user_cannot_read_is_not_recorded(file):
    file.write_text("secret")
    file.chmod(0o600)
    assert FileComparison(TENANT).describe([str(file)]) == ""


@pytest.mark.parametrize("uid", [TENANT, pytest.param(0, marks=pytest.mark.full)])
@pytest.mark.parametrize("guess", ["secret", "wrong"])
def test_a_link_to_a_private_file_gives_the_same_result_for_every_guess(file, uid, guess):
    file.write_text(guess)
    file.chmod(0o644)
    record = FileComparison(uid).describe([str(file)])
    file.unlink()
    secret = file.with_name("secret")
    secret.write_text("secret")
    secret.chmod(0o600)
    file.symlink_to(secret)
    if not uid:
        os.lchown(file, TENANT, TENANT)
    assert FileComparison(uid).find_different([str(file)], record) == [str(file)]
