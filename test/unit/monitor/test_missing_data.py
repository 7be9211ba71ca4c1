"""Missing data is bad once the same check has been good. A refused login is never bad."""

import os
import shutil
import signal

import pytest

from sundog.kinds import MONITORS, Condition
from sundog.method_args import build_params
from sundog.monitor import ask
from sundog.monitor.parts import host_checks
from sundog.system.run import CommandResult
from unit.fake_servers import fake_server, http_response, sends_http_response
from unit.monitor.real_servers import SERVERS, SOURCE, private_network
from unit.monitor.test_databases import mysql_error
from unit.monitor.test_simulated_servers import LISTED, pages

GOOD = Condition.ONLINE
BAD = Condition.FAILED
UNKNOWN = Condition.UNKNOWN


def run_check(type_name, verified=False, **params):
    return ask(type_name, build_params(MONITORS.module(type_name).Params, params), 60.0, verified=verified)


def assert_missing(look, text, **params):
    before = look(**params)
    after = look(verified=True, **params)
    assert before.condition is UNKNOWN and text in before.warning, before
    assert after.condition is BAD and text in after.detail, after


def assert_never_bad(look, **params):
    found = look(verified=True, **params)
    assert found.condition is UNKNOWN and found.warning, found


@pytest.mark.slow
@pytest.mark.full
def test_empty_document_root_counts_as_missing(start):
    nginx = start(SERVERS["http"])
    (nginx.top / "www/index.html").unlink()
    assert_missing(nginx.look, "status 403")
    assert_never_bad(nginx.look, password_file="wrong")
    assert nginx.look(verified=True, status="403", expect=None).condition is GOOD


def test_403_is_a_lost_page_unless_it_may_be_the_answer_to_a_wrong_password():
    with fake_server(sends_http_response(http_response(b"", "403 Forbidden"))) as port:
        url = f"http://127.0.0.1:{port}/"
        assert_missing(lambda **more: run_check("http", **more), "status 403", url=url)
        assert_never_bad(lambda **more: run_check("http", **more), url=url, user="shop")


@pytest.mark.slow
@pytest.mark.full
def test_deleted_ldap_entry_counts_as_missing(start):
    slapd = start(SERVERS["ldap"])
    for file in (slapd.top / "data").iterdir():
        file.unlink()
    assert_missing(slapd.look, "no such entry")
    assert_never_bad(slapd.look, password_file="wrong")
    assert_never_bad(slapd.look, user="cn=gone,dc=example,dc=com")


@pytest.mark.slow
@pytest.mark.full
def test_removed_dns_zone_counts_as_missing(start):
    named = start(SERVERS["dns"])
    assert_missing(named.look, "no such name", name="gone.example.com")
    conf = named.top / "conf"
    conf.write_text(conf.read_text().partition('zone "example.com"')[0])
    named.signal(signal.SIGHUP)
    named.until(lambda found: "the zone" in found.detail)
    assert_missing(named.look, "does not have the zone")


@pytest.mark.slow
@pytest.mark.full
def test_removed_samba_share_or_directory_counts_as_missing(start):
    samba = start(SERVERS["smb"])
    assert_missing(samba.look, "no such share", share="gone")
    shutil.rmtree(samba.top / "files")
    assert_missing(samba.look, "share files cannot be read")
    assert_never_bad(samba.look, password_file="wrong")


@pytest.mark.slow
@pytest.mark.skipif(os.geteuid() != 0, reason="a network namespace needs root")
@pytest.mark.full
def test_removed_nfs_export_counts_as_missing(start):
    with private_network():
        ganesha = start(SERVERS["nfs3"])
        for version in "34":
            for share in "/export/gone", "/export/files/gone":
                assert_missing(ganesha.look, "no such share", version=version, share=share)
            assert_never_bad(ganesha.look, version=version, **ganesha.real.wrong)


@pytest.mark.slow
@pytest.mark.full
def test_removed_ftp_directory_counts_as_missing(start):
    vsftpd = start(SERVERS["ftp"])
    assert_missing(vsftpd.look, "/pub cannot be entered", directory="/pub")
    assert_never_bad(vsftpd.look, **vsftpd.real.wrong)


@pytest.mark.slow
@pytest.mark.full
def test_dropped_postgresql_database_or_table_counts_as_missing(start):
    postgres = start(SERVERS["postgresql"])
    assert_missing(postgres.look, "does not exist", database="gone")
    assert_missing(postgres.look, "does not exist", table="gone")
    assert_never_bad(postgres.look, database="gone", password_file="wrong")
    assert_missing(postgres.look, "does not exist", real=SERVERS["odbc"], source=SOURCE.replace("=postgres", "=gone"))
    assert_missing(postgres.look, "does not exist", real=SERVERS["odbc"], table="gone")


@pytest.mark.parametrize(("number", "condition"), [(1049, BAD), (1146, BAD), (1045, UNKNOWN)])
def test_dropped_mysql_database_or_table_counts_as_missing(number, condition):
    with fake_server(mysql_error(number, "no")) as port:
        assert run_check("mysql", port=str(port), user="shop").condition is UNKNOWN
        assert run_check("mysql", True, port=str(port), user="shop").condition is condition


@pytest.mark.parametrize(
    ("type_name", "replies", "params", "text"),
    [
        ("tomcat", [LISTED], {"application": "/wiki"}, "no application /wiki"),
        (
            "wildfly",
            ["running", http_response(b'{"failure-description": "WFLYCTL0216"}', "500 Error")],
            {"application": "a.war"},
            "no deployment a.war",
        ),
        ("weblogic", [http_response(b"", "404 Not Found")], {}, "no page /management"),
        ("websphere", [http_response(b"", "404 Not Found")], {"edition": "traditional"}, "no page /snoop"),
    ],
)
def test_undeployed_application_counts_as_missing(type_name, replies, params, text):
    with fake_server(pages(*replies, *replies, http_response(b"", "403 Forbidden"))) as port:

        def look_here(**more):
            return run_check(type_name, url=f"http://127.0.0.1:{port}", **params, **more)

        assert_missing(look_here, text)
        assert_never_bad(look_here)


def test_removed_datalink_ipmp_group_or_directory_counts_as_missing(tmp_path, monkeypatch):
    assert_missing(lambda **more: run_check("disk", **more), "No such file", write=str(tmp_path / "gone"))

    def run(argv, **_):
        error = "dladm: link net9 is not valid: object not found\n" if "show-link" in argv else ""
        return CommandResult(tuple(argv), int(bool(error)), "", error, False, 0.0)

    monkeypatch.setattr(host_checks, "run", run)
    assert_missing(lambda **more: run_check("nic", **more), "no link net9", link="net9")
    assert_missing(lambda **more: run_check("ipmp", **more), "no IPMP group ipmp9", interface="ipmp9")
