"""The files that a joining host writes."""

from sundog.config.script_files import decode_script
from sundog.joining.config_install import StagedInstall


def test_script_arrives_byte_for_byte_and_executable(tmp_path):
    script = "#!/bin/sh\n# 表示\n".encode("shift_jis")
    files = {"scripts/start.sh": decode_script(script), "web.cfg": "create -b\n"}
    StagedInstall(str(tmp_path / "key"), b"key", "cluster: shop\n", files, str(tmp_path)).commit()
    for name in ("scripts/start.sh", "files/scripts/start.sh"):
        assert ((tmp_path / name).read_bytes(), (tmp_path / name).stat().st_mode & 0o777) == (script, 0o700)
    assert {(tmp_path / name).stat().st_mode & 0o777 for name in ("key", "web.cfg", "cluster.yaml")} == {0o600}
