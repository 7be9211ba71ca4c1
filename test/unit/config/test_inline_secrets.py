"""No error repeats a secret that was written in place of the key for its file."""

import pytest

from sundog.cli.main import run


@pytest.mark.parametrize("key", ["password", "Password", "passwd", "pasword", "api_key", "token", "community"])
def test_the_part_after_a_comma_is_hidden(tmp_path, capsys, key):
    path = tmp_path / "cluster.yaml"
    path.write_text(f"alerts:\n  ops: {{type: mail, {key}: ab,HIDDEN,HIDDEN2}}\n")
    run(["--control", str(tmp_path / "control"), "check", str(path)])
    errors = "".join(capsys.readouterr())
    assert f"'{key}'" in errors and "HIDDEN" not in errors
