"""The NFS client's XDR, RPC records, attributes and options, and the `nas` section of the lab file."""

import errno
import struct
from pathlib import Path

import pytest

from sunlab.fs import nfs
from sunlab.nfs import nas, rpc, v3
from sunlab.nfs.xdr import Reader, long, numbers, opaque
from sunlab.spec import Spec, SpecError, parse

LAB = (
    "lab: x\nnetworks: {p: {subnet: 10.0.0.0/24}}\nnodes: {n1: {addresses: {p: 10.0.0.1/24}}}\n"
    "nas: {filer: {addresses: {p: 10.0.0.9/24}, exports: [/export/home]}}\n"
)


def test_opaque_data_is_padded_to_four_bytes() -> None:
    assert opaque(b"abcde") == b"\0\0\0\5abcde\0\0\0"
    reader = Reader(opaque(b"abcde") + numbers(7) + long(1 << 40))
    assert (reader.opaque(), reader.number(), reader.long()) == (b"abcde", 7, 1 << 40)
    with pytest.raises(struct.error):
        Reader(numbers(9) + b"short").opaque()


def test_records_are_reassembled_from_any_fragments() -> None:
    records = rpc.RecordAssembler()
    whole = numbers(0x80000003) + b"one" + numbers(2) + b"tw" + numbers(0x80000001) + b"o"
    assert [record for byte in whole for record in records.feed(bytes([byte]))] == [b"one", b"two"]


def test_reply_is_matched_to_its_call_by_id() -> None:
    record = rpc.encode_call(5, v3.NFS, 3, v3.GETATTR, opaque(b"handle"), 10, 20, "n1")
    assert struct.unpack_from(">7I", record, 4) == (5, 0, 2, v3.NFS, 3, v3.GETATTR, 1)
    xid, reader = rpc.decode_reply(numbers(5, 1, 0, 0, 0, 0) + numbers(42))
    assert (xid, reader.number()) == (5, 42)
    with pytest.raises(rpc.RpcFailed, match="Program unavailable"):
        rpc.decode_reply(numbers(5, 1, 0, 0, 0, 1))


@pytest.mark.parametrize(
    ("status", "number"), [(2, errno.ENOENT), (66, errno.ENOTEMPTY), (70, errno.ESTALE), (10004, errno.EOPNOTSUPP)]
)
def test_nfs_status_maps_to_an_errno(status: int, number: int) -> None:
    with pytest.raises(OSError) as caught:
        v3.check_status(Reader(numbers(status)))
    assert caught.value.errno == number


def test_only_the_given_attributes_are_set() -> None:
    body = v3.SETATTR_IN.pack(v3.MODE | v3.SIZE | v3.MTIME, 0, 0, 100, 0, 1, 2, 3, 4, 5, 6, 0o100644, 0, 7, 8, 0)
    assert v3.encode_setattr_arguments(b"h", body) == (
        opaque(b"h")
        + numbers(1, 0o644)
        + numbers(0)
        + numbers(0)
        + numbers(1)
        + long(100)
        + numbers(0)
        + numbers(2, 2, 5)
        + numbers(0)
    )


def test_directory_listing_is_limited_to_the_buffer() -> None:
    entries = numbers(0) + bytes(8)
    for number in (1, 2):
        entries += numbers(1) + long(number) + opaque(b"name%d" % number) + long(number + 10)
    verifier, found = v3.read_directory_entries(Reader(entries + numbers(0, 1)))
    assert (verifier, found) == (bytes(8), [(1, b"name1", 11), (2, b"name2", 12)])
    assert len(v3.pack_dirents(found, 64)) == 64
    assert len(v3.pack_dirents(found, 63)) == 32


def test_mount_options_set_the_timeout() -> None:
    assert nfs.operation_timeout([], {}) == float("inf")
    assert nfs.operation_timeout(["soft"], {}) == 300.0
    assert nfs.operation_timeout(["soft", "hard"], {}) == float("inf")
    assert nfs.operation_timeout(["soft"], {"timeo": 5, "retrans": 2}) == 1.0
    assert nfs.mnttab_options(["ro", "soft"]) == "ro,soft,xattr"


@pytest.mark.parametrize(
    ("special", "found"),
    [("filer:/export", ("filer", "/export")), ("filer:", ("filer", "/")), ("[fd00::1]:/x", ("fd00::1", "/x"))],
)
def test_a_resource_is_a_host_and_a_path(special: str, found: "tuple[str, str]") -> None:
    assert nfs.split_resource(special) == found


@pytest.mark.parametrize("special", ["/export", "a,b:/x", "nfs://filer/x"])
def test_invalid_resource_is_rejected(special: str) -> None:
    with pytest.raises(nfs.NfsMountError):
        nfs.split_resource(special)


def test_a_lab_file_has_a_nas(tmp_path: Path) -> None:
    spec = parse(LAB, "lab.yaml", tmp_path)
    assert spec.nas["filer"].exports == ("/export/home",)
    assert list(spec.hosts) == ["n1", "filer"]
    assert Spec.load(spec.dump()) == spec
    assert 'Path = "/mnt/exports/export/home"; Pseudo = "/export/home"' in nas.configuration(spec.nas["filer"])


@pytest.mark.parametrize(
    ("old", "new", "said"),
    [
        ("filer:", "n1:", "lab.yaml:4:11: error: a NAS name must be unique"),
        (", exports: [/export/home]", "", "lab.yaml:4:14: error: exports must be a list of paths"),
        ("[/export/home]", "[home]", "lab.yaml:4:54: error: 'home' is not a valid export path"),
        ("10.0.0.9", "10.0.0.1", "lab.yaml:4:30: error: 10.0.0.1 is already in use"),
    ],
)
def test_nas_errors_are_reported_with_their_position(tmp_path: Path, old: str, new: str, said: str) -> None:
    with pytest.raises(SpecError) as caught:
        parse(LAB.replace(old, new, 1), "lab.yaml", tmp_path)
    assert said in str(caught.value)
