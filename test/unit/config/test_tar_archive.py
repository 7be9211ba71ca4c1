"""The commands and the builder read the archive that the builder exports."""

import bz2
import gzip
import lzma
import tarfile

import pytest

from sundog.cli.main import run
from sundog.config.fields import BadValue
from sundog.config.load import validate_file
from sundog.config.tar_archive import read_members
from sundog.console.builder.archive import pack_draft, unpack_upload
from sundog.console.builder.standalone import read_draft
from sundog.console.builder.wizards.clusterpro_upload import convert_upload
from sundog.errors import ConfigProblem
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


CONFIGURATION = pack_draft({"cluster.yaml": "text"})[:1024]
END = bytes(1024)


def pack_header(tar_format=tarfile.GNU_FORMAT, **header):
    member = tarfile.TarInfo("other")
    for name, value in header.items():
        setattr(member, name, value)
    return member.tobuf(tar_format)


DAMAGED = {
    "negative size": pack_header(size=-512) + END,
    "negative size within a block": pack_header(size=-1) + END,
    "negative size of a directory": pack_header(size=-512, type=tarfile.DIRTYPE) + END,
    "negative size of a sparse file": pack_header(size=-512, type=tarfile.GNUTYPE_SPARSE) + END,
    "negative size of a long name": pack_header(size=-1, type=tarfile.GNUTYPE_LONGNAME) + pack_header() + END,
    "negative extended size": pack_header(tarfile.PAX_FORMAT, pax_headers={"size": "-1536"}) + END,
    "huge size": pack_header(size=1 << 70) + END,
    "invalid number": pack_header(tarfile.PAX_FORMAT, pax_headers={"GNU.sparse.map": "x"}) + END,
    "wrong checksum": b"x" + pack_header()[1:] + END,
    "cut off": pack_header()[:300],
    "zeroed": bytes(512) + pack_header() + END,
}


@pytest.mark.timeout(20)  # tarfile can loop, and fills the memory meanwhile
@pytest.mark.parametrize("damage", DAMAGED)
def test_a_damaged_header_is_refused(damage):
    with pytest.raises(BadValue, match="is not a tar archive"):
        read_members("a.tar", CONFIGURATION + DAMAGED[damage])
    with pytest.raises(ConfigProblem, match="is not a tar archive"):
        convert_upload("a.tar", CONFIGURATION + DAMAGED[damage])


@pytest.mark.parametrize("end", [b"", END[:512], END, END + b"rest of the record"], ids=len)
def test_an_archive_may_lack_its_end_marker_or_have_data_after_it(end):
    assert read_members("a.tar", CONFIGURATION + end) == {"cluster.yaml": b"text"}


@pytest.mark.parametrize(("read", "file"), [(read_members, "cluster.yaml"), (convert_upload, "clp.conf")])
def test_the_main_file_is_never_guessed(read, file):
    with pytest.raises(ConfigProblem, match=f"new/{file}.*old/{file}"):
        read("a.tar", pack_header(name=f"old/{file}") + pack_header(name=f"new/{file}"))
    for kind in (tarfile.SYMTYPE, tarfile.LNKTYPE):
        link = pack_header(name=file, type=kind, linkname="elsewhere")
        for other in (f"before/{file}", file):
            with pytest.raises(ConfigProblem, match="is not a regular file"):
                read("a.tar", pack_header(name=other) + link)


def test_the_topmost_configuration_counts():
    assert read_members("a.tar", pack_header(name="before/cluster.yaml") + CONFIGURATION)["cluster.yaml"] == b"text"


@pytest.mark.parametrize(
    ("name", "compress"),
    [("a.tar.gz", gzip.compress), ("a.tar", gzip.compress), ("a.tbz", bz2.compress), ("a.yaml", lzma.compress)],
)
def test_a_compressed_file_is_to_be_uncompressed(tmp_path, name, compress):
    raw = compress(pack_draft(DRAFT))
    (tmp_path / name).write_bytes(raw)
    (problem,) = validate_file(str(tmp_path / name), parameters()).problems
    assert "is compressed" in problem.text
    for read in (unpack_upload, convert_upload):
        with pytest.raises(ConfigProblem, match="is compressed"):
            read(name, raw)
