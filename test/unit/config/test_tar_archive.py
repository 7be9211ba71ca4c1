"""The commands and the builder read the archive that the builder exports."""

import tarfile

import pytest

from sundog.cli.main import run
from sundog.config.fields import BadValue
from sundog.config.load import validate_file
from sundog.config.tar_archive import read_members
from sundog.console.builder.archive import pack_draft
from sundog.console.builder.standalone import read_draft
from sundog.resource import parameters
from sunlab.demo.shop import PARTS

DRAFT = {name: (PARTS / name).read_text() for name in ("cluster.yaml", "zones/web1.cfg")}


def test_an_export_is_applied_and_opened_again(tmp_path):
    archive = tmp_path / "cluster.tar"
    archive.write_bytes(pack_draft(DRAFT))
    assert run(["--control", str(tmp_path / "none"), "apply", str(archive), "--into", str(tmp_path / "etc")]) == 0
    installed = validate_file(str(tmp_path / "etc/cluster.yaml"), parameters()).cluster
    assert {"cluster.yaml": installed.source, **installed.files} == DRAFT == read_draft(archive)


@pytest.mark.parametrize(
    "raw, error",
    [
        (b"", "is not a tar archive"),
        (pack_draft(DRAFT)[:700], "is not a tar archive"),
        (pack_draft({"notes": ""}), "has no cluster.yaml"),
        (pack_draft({"cluster.yaml": DRAFT["cluster.yaml"]}), "'zones/web1.cfg' is not in the archive"),
    ],
    ids=["empty", "cut off", "no configuration", "no zone file"],
)
def test_an_incomplete_archive_is_refused(tmp_path, raw, error):
    (tmp_path / "cluster.tar").write_bytes(raw)
    result = validate_file(str(tmp_path / "cluster.tar"), parameters())
    assert result.cluster is None and any(error in problem.text for problem in result.problems)


def pack_after_configuration(tar_format, **header):
    member = tarfile.TarInfo("other")
    for name, value in header.items():
        setattr(member, name, value)
    return pack_draft({"cluster.yaml": "text"})[:1024] + member.tobuf(tar_format) + bytes(1024)


@pytest.mark.parametrize(
    "tar_format, header",
    [
        (tarfile.GNU_FORMAT, {"size": -512}),
        (tarfile.GNU_FORMAT, {"size": 1 << 70}),
        (tarfile.PAX_FORMAT, {"pax_headers": {"GNU.sparse.map": "x"}}),
    ],
    ids=["negative size", "huge size", "invalid number"],
)
def test_a_damaged_header_is_refused(tar_format, header):
    with pytest.raises(BadValue, match="is not a tar archive"):
        read_members("a.tar", pack_after_configuration(tar_format, **header))
