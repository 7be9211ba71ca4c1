"""Traps and informs to Net-SNMP's snmptrapd, which has Sundog's MIB."""

import os
import subprocess
import sys
import time
import warnings
from pathlib import Path
from types import SimpleNamespace

import pytest

from sundog.alert import snmp
from sundog.errors import SundogError
from unit.alert.test_types import DOWN, secret, tell
from unit.ports import free_port
from unit.two_nodes import TWO, cluster

pytestmark = pytest.mark.slow

MIBS = Path(__file__).parents[3] / "pkg/mib"
PASSWORD = "long-enough"
CONFIG = f"""authCommunity log {PASSWORD}
createUser inform SHA-256 {PASSWORD} AES
createUser plain SHA {PASSWORD}
createUser -e 0x{snmp.engine_id("shop").hex()} trap SHA-512 {PASSWORD} AES
createUser -e 0x{snmp.node_engine_id("shop", "n1").hex()} own SHA-256 {PASSWORD} AES
createUser -e 0x{snmp.node_engine_id("shop", "n2" * 20).hex()} own SHA-256 {PASSWORD} AES
authUser log own priv
authUser log inform priv
authUser log trap priv
authUser log plain auth
"""


class Receiver:
    def __init__(self, folder):
        self.port = str(free_port())
        self.log = folder / "log"
        self.password = secret(folder, PASSWORD)
        self.sent = 0
        self.log.touch()

    def line(self, text):
        until = time.monotonic() + 30
        while not (found := [line for line in self.log.read_text().split("\n")[:-1] if text in line]):
            assert time.monotonic() < until, self.log.read_text()
            time.sleep(0.02)
        return found[0]

    def hears(self, message=DOWN, **params):
        self.sent += 1
        tell("snmp", message._replace(incident=f"id{self.sent}x"), server="127.0.0.1", port=self.port, **params)
        return self.line(f"id{self.sent}x")


@pytest.fixture(scope="module")
def receiver(tmp_path_factory):
    folder = tmp_path_factory.mktemp("snmptrapd")
    one = Receiver(folder)
    (folder / "config").write_text(CONFIG)
    with subprocess.Popen(
        [
            "/usr/sbin/snmptrapd",
            "-f",
            "-n",
            "-X",
            "-C",
            "-c",
            folder / "config",
            "-Lf",
            one.log,
            "-M",
            MIBS,
            "-m",
            "SUNDOG-MIB",
            f"udp:127.0.0.1:{one.port}",
        ],
        env={"SNMP_PERSISTENT_DIR": str(folder)},
    ) as process:
        try:
            one.line("NET-SNMP version")
            yield one
        finally:
            process.kill()


@pytest.mark.parametrize(
    ("kinds", "name"),
    [
        (("down", "no-host"), "NoHost"),
        (("down",), "Down"),
        (("moved", "host-lost"), "HostLost"),
        (("moved",), "Moved"),
        (("well",), "Well"),
        (("warning",), "Warning"),
        ((), "Test"),
        (("degraded",), "Degraded"),
        (("unknown",), "Unknown"),
        (("ping",), "Ping"),
    ],
)
@pytest.mark.full
def test_snmptrapd_names_a_trap_by_the_mib(receiver, kinds, name):
    line = receiver.hears(DOWN._replace(kinds=kinds), mib="sundog", kind="trap", community_file=receiver.password)
    for part in (
        f"OID: SUNDOG-MIB::sundog{name}\t",
        "sundogGroups.0 = STRING: db\t",
        "Severity.0 = INTEGER: error(3)",
        "sundogHeadline.0 = STRING: db is down: no node can run it",
    ):
        assert part in line
    assert "Wrong Type" not in line


@pytest.mark.full
def test_default_is_an_inform_of_the_syslog_mib(receiver):
    line = receiver.hears(community_file=receiver.password)
    assert ".192.0.1\t" in line and '.192.1.2.1.9.1 = STRING: "no-host"' in line and '"shop: db is down' in line


@pytest.mark.full
def test_version_3_is_authenticated_and_encrypted(receiver):
    files = {"password_file": receiver.password, "privacy_file": receiver.password}
    assert receiver.hears(user="inform", **files)
    assert receiver.hears(user="plain", auth="sha", password_file=receiver.password)
    for _ in range(2):
        assert receiver.hears(user="trap", kind="trap", auth="sha512", **files)


@pytest.mark.full
def test_traps_of_a_nodes_own_engine_arrive_whatever_the_clocks_show(receiver, tmp_path, monkeypatch):
    files = {"password_file": receiver.password, "privacy_file": receiver.password}
    real_time = time.time
    real_host = os.uname()
    for node, ahead_s in (("n1", 3600), ("n2" * 20, -200), ("n1", 0), ("n1", 0), ("n1", -10800)):
        monkeypatch.setattr(snmp, "BOOTS_FILE", str(tmp_path / node))
        monkeypatch.setattr(os, "uname", lambda node=node: os.uname_result((real_host[0], node, *real_host[2:])))
        monkeypatch.setattr(time, "time", lambda ahead_s=ahead_s: real_time() + ahead_s)
        assert receiver.hears(user="own", kind="trap", engine="node", **files)


@pytest.mark.full
def test_encryption_works_wherever_cryptography_keeps_the_cipher_mode(receiver, monkeypatch):
    from cryptography.hazmat.decrepit.ciphers.modes import CFB
    from cryptography.hazmat.primitives import ciphers
    from pysnmp.proto.secmod.rfc3826.priv import aes

    files = {"password_file": receiver.password, "privacy_file": receiver.password}
    monkeypatch.setattr(aes, "PysnmpCryptoError", True)  # as after an import from the wrong place
    with warnings.catch_warnings():
        warnings.filterwarnings("error", message=".*CFB")
        monkeypatch.setattr(ciphers, "modes", SimpleNamespace())
        assert receiver.hears(user="inform", **files)
        monkeypatch.setattr(ciphers, "modes", SimpleNamespace(CFB=CFB))
        monkeypatch.setitem(sys.modules, "cryptography.hazmat.decrepit.ciphers.modes", None)
        assert receiver.hears(user="inform", **files)


@pytest.mark.full
def test_no_escape_sequence_reaches_a_trap(receiver):
    message = DOWN._replace(headline="db \x1b[2Jis down", facts={**DOWN.facts, "cause": "no \x1b]0;x\x07disk"})
    line = receiver.hears(message, mib="sundog", community_file=receiver.password)
    assert "STRING: db is down\t" in line and line.endswith("STRING: no disk")


@pytest.mark.full
def test_wrong_secrets_are_reported(receiver, tmp_path, monkeypatch):
    monkeypatch.setattr(snmp, "_ANSWER_S", 0.1)
    with pytest.raises(SundogError, match="does not acknowledge.*community"):
        receiver.hears()
    with pytest.raises(SundogError, match="does not acknowledge.*passwords"):
        receiver.hears(user="plain", auth="sha", password_file=secret(tmp_path, "another one"))
    with pytest.raises(SundogError, match="too short"):
        receiver.hears(user="plain", password_file=secret(tmp_path, "short"))


@pytest.mark.parametrize(
    ("keys", "said"),
    [
        ("user: a", "needs password_file"),
        ("privacy_file: /a", "needs user"),
        ("user: a, community_file: /a", "community_file for v2c"),
    ],
)
def test_keys_of_both_versions_are_not_mixed(keys, said):
    with pytest.raises((SundogError, AssertionError), match=said):
        cluster(TWO + f"alerts: {{nms: {{type: snmp, server: 127.0.0.1, {keys}}}}}\n")
