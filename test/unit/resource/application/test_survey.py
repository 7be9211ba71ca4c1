"""Real servers with files outside their group's storage, without their address, and in read-only mode.

Only the mount table is made up: each server's directory is the group's dataset, and the rest is the root pool.
"""

import shutil
import subprocess
from contextlib import contextmanager
from unittest.mock import patch

import pytest

from sundog.errors import SundogError
from sundog.kinds import Condition
from sundog.resource.parts.application.survey import host_paths, storage
from sundog.resource.parts.group_surroundings import GroupSurroundings
from sundog.solaris.storage.mnttab import Mount
from unit.resource.application.servers import until

pytestmark = [pytest.mark.full, pytest.mark.slow]
ROOT = Mount("rpool/ROOT/be", "/", "zfs")
ADDRESS = "127.0.0.2"


@pytest.fixture
def in_group(create, monkeypatch):
    def create_in_group(type_name, **surroundings):
        server = create(type_name)
        server.host.surroundings = {"has_standbys": True, "storage": ["tank/shop"], **surroundings}
        monkeypatch.setattr(storage, "read_mounts", lambda host: [ROOT, Mount("tank/shop", str(server.top), "zfs")])
        return server

    return create_in_group


@pytest.fixture
def outside(top):
    directory = top / "outside"
    directory.mkdir()
    (directory / "extra.conf").touch()
    return directory


def warning(server):
    """No finding may start a recovery."""
    state = server.probe()
    assert state.condition is Condition.ONLINE
    return state.warning


@contextmanager
def without(path):
    aside = path.rename(path.with_name("aside"))
    yield
    aside.rename(path)


def judge_standby(server, lacking):
    arguments = (server.host, server.params, server.type.read_identities(server.host, server.params))
    assert server.type.preflight(*arguments) == server.type.list_standby_warnings(*arguments) == []
    with without(lacking), without(server.config):
        assert server.type.preflight(*arguments) == [], "the last owner may always try a start"
        with patch.object(host_paths, "read_host_name", lambda: "the standby"):
            if server.type.preflight(*arguments):
                return "not ready"
        return "warns" if server.type.list_standby_warnings(*arguments) else "ready"


def test_tablespace_that_appears_outside_the_storage_is_recorded_and_reported(in_group, outside):
    server = in_group("postgresql")
    server.start()
    assert warning(server) == ""
    known = server.type.read_identities(server.host, server.params)
    assert not server.type.has_other_identity(server.host, server.params, known)
    shutil.chown(outside, server.user)
    server.sql(f"create tablespace fast location '{outside}'")
    assert warning(server) == "" and judge_standby(server, outside) == "warns"
    server.sql("create table orders (n int) tablespace fast")
    assert str(outside) in warning(server)
    assert server.type.has_other_identity(server.host, server.params, known)
    assert judge_standby(server, outside) == "not ready"
    with without(outside):
        assert "pg_tblspc" in warning(server)
    server.sql("drop table orders")
    server.sql("drop tablespace fast")
    assert warning(server) == "" and judge_standby(server, outside) == "ready"


def test_links_to_the_data_and_to_its_log_are_both_needed(in_group, outside, top):
    server = in_group("postgresql")
    (server.data / "pg_wal").rename(outside / "the wal")
    (server.data / "pg_wal").symlink_to("../../outside/the wal")
    (top / "link").symlink_to(server.data)
    server.keys["data"] = str(top / "link")
    server.start()
    assert f"{outside}/the wal" in warning(server)
    server.stop()
    assert judge_standby(server, outside) == judge_standby(server, top / "link") == "not ready"


@pytest.mark.parametrize("type_name, line", [("nginx", "auth_basic_user_file @;"), ("postgresql", "hba_file = '@'")])
def test_standby_warns_of_a_file_that_differs_from_the_owners(in_group, outside, type_name, line):
    server = in_group(type_name)
    file = outside / "access"
    file.write_text("local all all peer\n")
    line = line.replace("@", str(file))
    server.replace("server {", f"server {{ {line}") if type_name == "nginx" else server.configure(line)
    server.start()
    assert warning(server) == ""
    arguments = (server.host, server.params, server.type.read_identities(server.host, server.params))
    assert server.type.list_standby_warnings(*arguments) == []
    file.write_text("local all all trust\n")
    (problem,) = server.type.list_standby_warnings(*arguments)
    assert problem.code == "file-differs" and str(file) in problem.what and server.type.preflight(*arguments) == []
    assert warning(server) == "" and server.type.has_other_identity(*arguments)


def test_mariadb_table_outside_the_storage_is_recorded_and_reported(in_group, outside):
    server = in_group("mysql")
    server.start()
    shutil.chown(outside, server.user)
    server.sql(f"create database shop; create table shop.orders (n int) data directory '{outside}'")
    assert str(outside) in warning(server) and judge_standby(server, outside) == "not ready"


@pytest.mark.parametrize(
    "type_name, line, verdict",
    [
        ("postgresql", "include '@/extra.conf'", "not ready"),
        ("postgresql", "include_if_exists '@/extra.conf'", "warns"),
        ("postgresql", "logging_collector = on\nlog_directory = '@'", "not ready"),
        ("postgresql", "ssl = on\nssl_cert_file = '@/tls.pem'\nssl_key_file = '@/tls.pem'", "not ready"),
        ("postgresql", "ssl_cert_file = '@/tls.pem'", "ready"),
        ("mysql", "!includedir @", "not ready"),
        ("mysql", "!include @/extra.conf", "warns"),
        ("apache", "Include @/*.conf", "not ready"),
        ("apache", "IncludeOptional @/*.conf", "warns"),
        ("apache", "ErrorLog @/error.log", "not ready"),
        ("apache", "DocumentRoot @", "not ready"),
        ("apache", "<VirtualHost *>\nDocumentRoot @\n</VirtualHost>", "warns"),
        ("apache", "<IfDefine unset>\nInclude @/extra.conf\n</IfDefine>", "warns"),
        ("nginx", "include @/extra.conf;", "not ready"),
        ("nginx", "include @/*.conf;", "warns"),
        ("nginx", "access_log @/access.log;", "not ready"),
        ("nginx", "ssl_certificate @/tls.pem; ssl_certificate_key @/tls.pem;", "not ready"),
        ("nginx", "location /old { root @; }", "warns"),
    ],
)
def test_standby_is_not_ready_only_if_the_start_would_fail(in_group, outside, type_name, line, verdict):
    server = in_group(type_name)
    if "tls.pem" in line:
        request = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=shop -keyout tls.pem -out tls.pem"
        subprocess.run(request.split(), cwd=outside, check=True, capture_output=True)
    subprocess.run(["chown", "-R", getattr(server, "user", "root"), outside], check=True)
    line = line.replace("@", str(outside))
    if type_name == "nginx":
        server.replace("server {", f"server {{ {line}")
    else:
        server.configure(line)
    server.start()
    assert warning(server) == ""
    server.stop()
    assert judge_standby(server, outside) == verdict
    shutil.rmtree(outside)
    if verdict == "not ready":
        with pytest.raises(SundogError):
            server.start()
    else:
        server.start()


def test_script_keeps_the_standby_ready(in_group, outside):
    server = in_group("nginx", follows_script=True)
    server.configure(f"include {outside}/extra.conf;")
    server.start()
    assert warning(server) == "" and judge_standby(server, outside) == "warns"


def test_path_that_a_local_file_names_keeps_the_standby_ready(in_group, outside, top):
    server = in_group("nginx")
    (top / "host.conf").write_text(f"include {outside}/extra.conf;")
    server.configure(f"include {top}/host.conf;")
    server.start()
    assert warning(server) == "" and judge_standby(server, outside) == "warns"


@pytest.mark.parametrize("type_name", ["postgresql", "mysql", "apache", "nginx"])
def test_server_may_listen_locally_unless_it_is_the_only_one(in_group, type_name):
    server = in_group(type_name, addresses=[ADDRESS])
    server.start()
    assert warning(server) == ""
    server.host.surroundings["is_only_server"] = True
    assert ADDRESS in warning(server)
    assert server.probe().unavailable.code == "not-listening"
    server.replace("127.0.0.1", ADDRESS)
    assert ADDRESS in warning(server)
    server.stop()
    server.start()
    assert warning(server) == ""


def test_postgresql_may_be_read_only_if_its_configuration_says_so(in_group):
    server = in_group("postgresql")
    server.start()
    server.sql("alter system set default_transaction_read_only = on")
    server.sql("select pg_reload_conf()")
    assert "default_transaction_read_only" in until(lambda: warning(server))
    server.stop()
    (server.data / "standby.signal").touch()
    server.start()
    assert "standby.signal" in warning(server)
    server.configure("default_transaction_read_only = on")
    assert warning(server) == ""


def test_postgresql_warns_while_commits_wait_for_a_synchronous_standby(in_group):
    server = in_group("postgresql")
    server.configure("synchronous_standby_names = 'gone'")
    server.start()
    assert "synchronous_standby_names" in warning(server)
    server.configure("synchronous_commit = local")
    server.sql("select pg_reload_conf()")
    until(lambda: not warning(server))


def test_mariadb_may_be_read_only_if_its_option_file_says_so(in_group):
    server = in_group("mysql")
    server.start()
    server.sql("set global read_only = 1")
    assert "read_only" in warning(server)
    server.configure("read_only")
    assert warning(server) == ""


@pytest.mark.parametrize(
    "source, kind, surroundings, place",
    [
        ("tank/shop/db", "zfs", {"storage": ["tank/shop"]}, "GROUP"),
        ("tank/shop2", "zfs", {"storage": ["tank/shop"], "has_foreign_scripts": True}, "HOST"),
        ("shop/db", "zfs", {"storage": ["shop"]}, "GROUP"),
        ("fast", "zfs", {"storage": ["shop"]}, "HOST"),
        ("fast", "zfs", {"foreign_storage": ["fast"]}, "OTHER_GROUP"),
        ("/dev/sdb", "ext4", {"follows_script": True}, "GROUP"),
        ("/dev/sdb", "ext4", {"has_foreign_scripts": True}, "UNCERTAIN"),
        ("filer:/db", "nfs", {"storage": ["/db"]}, "GROUP"),
        ("filer:/db", "nfs", {}, "NETWORK"),
    ],
)
def test_storage_is_recognised_by_its_mount(source, kind, surroundings, place):
    places = storage.StorageMap([ROOT, Mount(source, "/db", kind)], GroupSurroundings(**surroundings))
    assert places.locate("/db/table").name == place


@pytest.mark.parametrize(
    "type_name, statement, fault, code",
    [
        ("postgresql", "alter system set synchronous_standby_names = {}", "'any 2 (a, b)'", "no-commit"),
        ("postgresql", "alter system set default_transaction_read_only = {}", "on", "read-only"),
        ("mysql", "set global read_only = {}", "1", "read-only"),
    ],
)
def test_outage_begins_and_ends_between_regular_surveys(in_group, monkeypatch, type_name, statement, fault, code):
    monkeypatch.setattr("sundog.resource.parts.application.survey.schedule.SURVEY_INTERVAL_S", 3600.0)
    server = in_group(type_name)
    server.start()
    server.host.check_interval_s = 10.0

    def change(value):
        server.sql(statement.format(value))
        if type_name == "postgresql":
            server.sql("select pg_reload_conf()")

    assert server.probe().unavailable is None
    change(fault)
    assert until(lambda: server.probe().unavailable).code == code
    change("default")
    until(lambda: server.probe().unavailable is None)
