"""pkg/build refuses a key or tag that would spoil a release, and publishes all packages or none."""

import hashlib
import importlib
import os
import re
import subprocess
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest
import yaml

TOP = Path(__file__).parents[3]
#: Stand-ins for the tools of IPS. The repository lists what was done to it, and the archive is a copy of that list.
TOOLS = {
    "pkgrepo": '[ "$1" = set ] || mkdir "$2"',
    "pkgsend": 'echo "published $6" >> "$3/log"; echo "pkg://sundog/$6@1"; echo PUBLISHED',
    "pkgsign": 'log=$2/log; shift 6; for fmri; do echo "signed $fmri" >> "$log"; [ -z "$FAIL" ] || exit 3; done',
    "pkgrecv": '[ "$3" != -a ] || cp "$2/log" "$5"',
}


@pytest.fixture
def publishing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Any:
    for name, body in TOOLS.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{body}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.syspath_prepend(TOP / "pkg")
    return importlib.import_module("publishing")


@pytest.fixture(scope="module")
def keys(tmp_path_factory: pytest.TempPathFactory) -> Path:
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec, rsa

    folder = tmp_path_factory.mktemp("keys")
    key = rsa.generate_private_key(65537, 2048)
    for name, private, encryption in (
        ("key", key, serialization.NoEncryption()),
        ("other-key", rsa.generate_private_key(65537, 2048), serialization.NoEncryption()),
        ("ec-key", ec.generate_private_key(ec.SECP256R1()), serialization.NoEncryption()),
        ("locked-key", key, serialization.BestAvailableEncryption(b"secret")),
    ):
        pem = private.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, encryption)
        (folder / name).write_bytes(pem)
    subject, issuer = (x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)]) for name in ("signer", "ca"))
    signs = x509.KeyUsage(True, False, False, False, False, False, False, False, False)
    for name, first, last, usage in (
        ("good", 2000, 2200, signs),
        ("expired", 2000, 2001, signs),
        ("future", 2199, 2200, signs),
        ("authority", 2000, 2200, x509.KeyUsage(False, False, False, False, False, True, True, False, False)),
        ("enciphers", 2000, 2200, x509.KeyUsage(True, False, True, False, False, False, False, False, False)),
        ("extended", 2000, 2200, x509.ExtendedKeyUsage([x509.ExtendedKeyUsageOID.CODE_SIGNING])),
    ):
        builder = x509.CertificateBuilder(
            issuer, subject, key.public_key(), 1, datetime(first, 1, 1), datetime(last, 1, 1)
        )
        certificate = builder.add_extension(usage, critical=True).sign(key, hashes.SHA256())
        (folder / name).write_bytes(certificate.public_bytes(serialization.Encoding.PEM))
    (folder / "der").write_bytes(certificate.public_bytes(serialization.Encoding.DER))
    (folder / "bundle").write_bytes((folder / "good").read_bytes() + (folder / "authority").read_bytes())
    return folder


@pytest.mark.full
@pytest.mark.parametrize(
    ("words", "said"),
    [
        ("--key missing --certificate good", "missing is not a file"),
        ("--key good --certificate good", "good is not a readable RSA key"),
        ("--key ec-key --certificate good", "ec-key is not a readable RSA key"),
        ("--key locked-key --certificate good", "without a passphrase"),
        ("--key other-key --certificate good", "not the certificate of the key"),
        ("--key key --certificate key", "key is not a readable certificate"),
        ("--key key --certificate der", "der is not a readable certificate"),
        ("--key key --certificate bundle", "several certificates"),
        ("--key key --certificate expired", "has expired"),
        ("--key key --certificate future", "not valid yet"),
        ("--key key --certificate authority", "authority lacks the key usage Digital Signature"),
        ("--key key --certificate good --chain good", "good lacks the key usage Certificate Sign"),
        ("--key key --certificate enciphers", "enciphers, because .* Key Encipherment"),
        ("--key key --certificate extended", "extended, because .* Extended Key Usage"),
        ("--key key --certificate good --chain extended", "extended, because .* Extended Key Usage"),
        ("--key key --certificate good --chain expired", "expired has expired"),
        ("--key key", "^2$"),
        ("--chain authority", "^2$"),
    ],
)
def test_an_unusable_key_is_refused_before_the_build(
    publishing: Any, keys: Path, monkeypatch: pytest.MonkeyPatch, words: str, said: str
) -> None:
    monkeypatch.chdir(keys)
    with pytest.raises(SystemExit, match=said):
        publishing.read_options(words.split())


@pytest.mark.full
def test_a_usable_key_reaches_pkgsign_by_absolute_paths(
    publishing: Any, keys: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(keys)
    signer = publishing.read_options(["--key", "key", "--certificate", "good", "--chain", "authority"]).signer
    assert signer.pkgsign_options == ["-k", f"{keys}/key", "-c", f"{keys}/good", "-i", f"{keys}/authority"]


def test_a_failed_signature_leaves_the_repository_as_it_was(
    publishing: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    out = tmp_path / "out"
    out.mkdir()
    signer = publishing.signing.Signer(Path("key"), Path("certificate"), [])
    publishing.publish(["a", "b"], tmp_path, out / "1.p5p", signer)
    first = "published a\npublished b\nsigned pkg://sundog/a@1\nsigned pkg://sundog/b@1\n"
    assert (out / "1.p5p").read_text() == first
    monkeypatch.setenv("FAIL", "yes")
    with pytest.raises(SystemExit, match="pkgsign"):
        publishing.publish(["c", "d"], tmp_path, out / "2.p5p", signer)
    assert sorted(path.name for path in out.iterdir()) == ["1.p5p", "repo"]
    publishing.publish(["e"], tmp_path, out / "3.p5p", None)
    assert (out / "repo/log").read_text() == first + "published e\n"


@pytest.mark.parametrize(
    ("tag", "tags", "earlier", "said"),
    [
        ("v1.2.1", "v1.2.1", "sundog-1.1.0-0.5.p5p", "requires v1.2.0"),
        ("v1.2.0", "v1.1.0", "sundog-1.1.0-0.5.p5p", "does not have the tag"),
        ("v1.2.0", "v1.2.0", "sundog-1.2.0-0.8.p5p", "already released"),
    ],
)
def test_a_release_needs_the_tag_of_a_new_version(
    publishing: Any, monkeypatch: pytest.MonkeyPatch, tag: str, tags: str, earlier: str, said: str
) -> None:
    monkeypatch.setattr(publishing, "run", lambda *argv: tags)
    with pytest.raises(SystemExit, match=said):
        publishing.check_release(publishing.Options(None, tag, [Path(earlier)]), "1.2.0-0.9")


def test_a_release_has_checksums_and_every_version_at_the_urls_that_pkg_requests(
    publishing: Any, tmp_path: Path
) -> None:
    (tmp_path / "pkgrecv").write_text('#!/bin/sh\ntar -xf "$2" -C "$4"\n')
    for version in "12":
        tree = tmp_path / version
        for name in (f"pkg/ha%2Fsundog/{version}%2C5.11%3AT", f"file/ab/ab{version}", "catalog/catalog.attrs"):
            path = tree / "publisher/sundog" / name
            path.parent.mkdir(parents=True)
            path.touch()
        subprocess.run(["tar", "-cf", tmp_path / f"{version}.p5p", "-C", tree, "publisher"], check=True)
    release = tmp_path / "release"
    publishing.write_release(tmp_path / "2.p5p", [tmp_path / "1.p5p"], release)
    origin = release / "origin"
    assert {str(path.relative_to(origin)) for path in origin.rglob("*") if path.is_file()} == {
        "versions/0/index.html",
        "publisher/0/index.html",
        "catalog/1/catalog.attrs",
        "manifest/0/ha/sundog@1,5.11:T",
        "manifest/0/ha/sundog@2,5.11:T",
        "file/1/ab1",
        "file/1/ab2",
    }
    assert (release / "files/SHA256SUMS").read_text().splitlines() == [
        f"{hashlib.sha256((release / 'files' / name).read_bytes()).hexdigest()}  {name}"
        for name in ("2.p5p", "carried.txt")
    ]


def test_no_tag_name_and_no_moved_tag_of_an_action_can_run_code_beside_the_signing_key() -> None:
    jobs = yaml.safe_load((TOP / ".github/workflows/release.yml").read_text())["jobs"]
    for step in (step for job in jobs.values() for step in job["steps"]):
        assert "${{" not in f"{step.get('run')} {step.get('with')}"
        assert "uses" not in step or re.fullmatch(r"actions/.*|.*@[0-9a-f]{40}", step["uses"])
