"""The type hostname with a real BIND that admits queries, or selects their view, by the key."""

import contextlib
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from sundog.config.fields import AbsPath, Address
from sundog.kinds import Condition, Permit
from sundog.polling import wait_until
from sundog.resource import hostname
from sundog.resource.parts import pending_update
from sundog.resource.parts.tsig_key import read_key
from sundog.solaris.host import Host

SECRET = "c3VuZG9nLy8gdGVzdCBrZXkgMDEyMzQ1Njc4OQ//"
KEY = f'# rotated yearly\nkey "shop" {{\n\talgorithm hmac-sha256; // the default\n\tsecret "{SECRET}";\n}};\n'
RECORDS = "$TTL 60\n@ SOA ns hostmaster 1 60 60 60 60\n@ NS ns\nns A 127.0.0.1\nshop A 10.0.0.9\n"
ZONE = 'zone "example.com" { type primary; file "%s"; notify no; allow-update { key shop; }; %s };'
POLICIES = {
    "open": ZONE % ("inside", ""),
    "signed queries": ZONE % ("inside", "allow-query { key shop; };"),
    "views": f"view inside {{ match-clients {{ key shop; }}; {ZONE % ('inside', '')} }};"
    f"view outside {{ {ZONE % ('outside', '')} }};",
}
PERMIT = Permit(1, False, "a test")


@contextlib.contextmanager
def serve(folder: Path, policy: str, monkeypatch: pytest.MonkeyPatch) -> Iterator[hostname.Params]:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    files = {
        "inside": RECORDS,
        "outside": RECORDS,
        "dns.key": KEY,
        "nsupdate": f'#!/bin/sh\nexec {hostname.find_nsupdate()} -p {port} "$@"\n',
        "named.conf": f'options {{ directory "{folder}"; listen-on port {port} {{ 127.0.0.1; }}; recursion no;'
        f"pid-file none; session-keyfile none; dnssec-validation no; }}; controls {{}};\n{KEY}{POLICIES[policy]}\n",
    }
    for name, text in files.items():
        (folder / name).write_text(text)
    (folder / "nsupdate").chmod(0o755)
    monkeypatch.setattr(pending_update, "DIRECTORY", str(folder))
    monkeypatch.setattr(hostname, "NSUPDATE", (str(folder / "nsupdate"),))
    monkeypatch.setattr(hostname, "PORT", port)
    for name in ("START_ANSWER_S", "START_UPDATE_S"):  # the machine may be busy
        monkeypatch.setattr(hostname, name, 20.0)
    log = folder / "log"
    with subprocess.Popen(["/usr/sbin/named", "-f", "-4", "-n", "1", "-L", log, "-c", folder / "named.conf"]) as named:
        try:
            assert wait_until(lambda: log.exists() and " running\n" in log.read_text(), 60, 0.05)
            name = hostname.DnsName("shop.example.com")
            yield hostname.Params(name, Address("127.0.0.1"), Address("10.0.0.7"), AbsPath(f"{folder}/dns.key"))
        finally:
            named.kill()


@pytest.mark.full
@pytest.mark.parametrize("policy", ["signed queries", "views"])
def test_name_is_updated_and_checked_with_the_key(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, policy: str) -> None:
    with serve(tmp_path, policy, monkeypatch) as params:
        for address, may_finish_later in (("10.0.0.7", True), ("10.0.0.8", False)):
            params = params._replace(address=Address(address))
            assert hostname.probe(Host(), params).condition is Condition.OFFLINE
            assert hostname.list_standby_warnings(Host(), params, {}) == []
            hostname.start(Host(), params, PERMIT._replace(may_finish_later=may_finish_later))
            state = hostname.probe(Host(), params)
            assert (state.condition, state.warning) == (Condition.ONLINE, "")


@pytest.mark.full
@pytest.mark.parametrize(("policy", "condition"), [("open", Condition.OFFLINE), ("signed queries", Condition.UNKNOWN)])
def test_outdated_key_is_reported_as_a_refusal(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, policy: str, condition: Condition
) -> None:
    with serve(tmp_path, policy, monkeypatch) as params:
        (tmp_path / "dns.key").write_text(KEY.replace("c3Vu", "AAAA"))
        assert hostname.probe(Host(), params).condition is condition
        assert [problem.code for problem in hostname.list_standby_warnings(Host(), params, {})] == [
            "dns-update-refused"
        ]
        with pytest.raises(hostname.NameNotChanged, match="new key"):
            hostname.start(Host(), params, PERMIT)


def test_both_forms_of_key_file_are_read(tmp_path: Path) -> None:
    (tmp_path / "dns.key").write_text(KEY)
    (tmp_path / "Kshop.+163+1.key").write_text(f"shop. IN KEY 512 3 163 {SECRET[:20]} {SECRET[20:]}\n")
    (tmp_path / "Kshop.+163+1.private").write_text(f"Private-key-format: v1.3\nKey: {SECRET}\n")
    first, *others = (read_key(str(path)) for path in tmp_path.iterdir())
    assert first is not None and others == [first, first]


@pytest.mark.parametrize("text", ["", "\xff", KEY.replace("sha256", "new"), KEY.replace(SECRET, "a"), 'key ".." {'])
def test_file_without_a_usable_key_leaves_queries_unsigned(tmp_path: Path, text: str) -> None:
    (tmp_path / "dns.key").write_text(text)
    assert read_key(str(tmp_path / "dns.key")) is None
