"""The smb monitor against hardened Samba configurations, with and without the package cryptography."""

import os
import shutil
import signal
import sys

import pytest

from sundog.kinds import Condition, State
from sundog.method_args import build_params
from sundog.monitor import ask, smb
from unit.fake_servers import closes_connection, fake_server
from unit.monitor.real_servers import SERVERS, smbd

pytestmark = pytest.mark.slow
GOOD = Condition.ONLINE
BAD = Condition.FAILED
UNKNOWN = Condition.UNKNOWN


def samba(*options):
    def lay_out(top, port):
        argv = smbd(top, port)
        conf = top / "conf"
        conf.write_text(conf.read_text().replace("server signing = mandatory", "\n".join(options)))
        return argv

    return SERVERS["smb"]._replace(lay_out=lay_out)


def remove_cryptography(monkeypatch):
    for name in list(sys.modules):
        if name.startswith(("smbprotocol", "spnego", "cryptography.", "sundog.monitor.parts.smb3_session")):
            monkeypatch.delitem(sys.modules, name)
    monkeypatch.setitem(sys.modules, "cryptography", None)


@pytest.mark.parametrize(
    "options",
    [
        ["server min protocol = SMB3_11"],
        ["server min protocol = SMB2_10", "server max protocol = SMB2_10"],
        ["server max protocol = SMB3_00", "server smb encrypt = required"],
        ["server smb encrypt = required"],
    ],
    ids=str,
)
@pytest.mark.full
def test_a_hardened_share_is_really_opened(start, options):
    running = start(samba(*options))
    files = running.top / "files"
    os.utime(files, (0, 0))
    assert running.look() == State(GOOD, "read and write on files succeeded")
    assert files.stat().st_mtime and not list(files.iterdir())
    assert running.look(verified=True, password_file="wrong").condition is UNKNOWN
    shutil.rmtree(files)
    assert running.look(verified=True).condition is BAD


@pytest.mark.full
def test_without_cryptography_smb_2_0_2_is_used(start, monkeypatch):
    remove_cryptography(monkeypatch)
    running = start(SERVERS["smb"])
    assert running.look() == State(GOOD, "read and write on files succeeded")
    assert running.look(verified=True, share="gone").condition is BAD
    assert running.look(verified=True, password_file="wrong").condition is UNKNOWN


@pytest.mark.full
def test_without_cryptography_a_share_that_cannot_be_opened_is_not_good(start, monkeypatch):
    running = start(samba("server min protocol = SMB3_00"))
    remove_cryptography(monkeypatch)
    found = running.look(verified=True)
    assert found.condition is UNKNOWN and "install the Python package cryptography" in found.warning, found
    found = running.look(share=None, level=None)
    assert found.condition is GOOD and "cannot log in" in found.warning, found


@pytest.mark.full
def test_a_guest_reads_a_public_share_and_a_wrong_password_is_no_lost_share(start):
    running = start(samba("map to guest = bad password", "guest ok = yes"))
    assert running.look(user="stranger", level="read").detail == "read on files succeeded"
    assert running.look(verified=True, password_file="wrong", share="home").condition is UNKNOWN


@pytest.mark.full
def test_hung_server_is_bad_in_the_extended_check(start):
    running = start(SERVERS["smb"])
    running.signal(signal.SIGSTOP)
    assert running.look(0.1, again=True).condition is BAD


@pytest.mark.full
def test_a_server_that_speaks_only_smb_1_has_not_failed(start):
    running = start(
        samba("server min protocol = NT1", "server max protocol = NT1"),
        lambda found: "nothing is listening" not in found.detail,
    )
    for verified in False, True:
        found = running.look(verified=verified)
        assert found.condition is UNKNOWN and "only SMB 1" in found.warning, found


def test_verified_server_that_closes_every_connection_is_bad():
    with fake_server(closes_connection) as port:
        params = build_params(smb.Params, {"port": str(port)})
        assert ask("smb", params, 60.0).condition is UNKNOWN
        assert ask("smb", params, 60.0, verified=True).condition is BAD
