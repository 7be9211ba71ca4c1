"""Configurations that existing sites bring along, and that a server itself would accept without a word."""

import socket

import pytest

from sundog.errors import ConfigProblem
from sundog.resource.parts.application.discovery import discover_setup
from unit.ports import free_port
from unit.resource.application.servers import MARIADB_USER, Server

pytestmark = [
    pytest.mark.full,
    pytest.mark.slow,
    pytest.mark.xdist_group("application-servers"),
]


def read_settings(server):
    return discover_setup(server.application).settings


@pytest.fixture
def mariadb(top):
    """Return a server that has only an option file."""
    (top / "mysql").mkdir()
    server = Server("mysql", top, data=str(top), user=MARIADB_USER)
    server.config = top / "my.cnf"
    server.configure("[mysqld]")
    server.config.chmod(0o644)
    return server


def test_postgresql_follows_a_link_to_its_data_but_no_data_directory_of_a_copied_configuration(create, top):
    server = create("postgresql")
    server.data.symlink_to(server.data.rename(top / "real data"))
    server.configure(f"data_directory = '{top}/real data'")
    assert read_settings(server)["port"] == str(server.port)
    (top / "other").mkdir()
    server.configure(f"data_directory = '{top}/other'")
    with pytest.raises(ConfigProblem, match=f"sets data_directory to {top}/other"):
        server.start()


def test_postgresql_without_a_unix_socket_is_checked_at_its_first_address(create):
    server = create("postgresql")
    server.configure("unix_socket_directories = ''\nlisten_addresses = '127.0.0.2, 127.0.0.1'")
    settings = read_settings(server)
    assert (settings["sockets"], settings["host"], settings["port"]) == ([], "127.0.0.2", str(server.port))


def test_socket_is_found_in_a_long_option_file(mariadb, top):
    filler = "\r\n".join(f"replicate-ignore-table = shop.table_{number}" for number in range(300))
    mariadb.configure(f"{filler}\r\nsocket = {top}/shop.sock\r\nloose_log_error = shop\r\n{filler}")
    settings = read_settings(mariadb)
    assert (settings["socket"], settings["log"]) == (f"{top}/shop.sock", f"{top}/shop.err")


def test_option_file_that_the_server_would_ignore_is_refused(mariadb):
    mariadb.config.chmod(0o666)
    with pytest.raises(ConfigProblem, match="would ignore its option file") as raised:
        read_settings(mariadb)
    assert raised.value.remedy == f"chmod o-w {mariadb.config}"


@pytest.mark.parametrize("line", ["!include {top}/conf.d/tuning.cnf", "!includedir {top}/conf.d"])
def test_included_file_that_only_root_can_read_is_refused(mariadb, top, line):
    included = top / "conf.d/tuning.cnf"
    included.parent.mkdir()
    included.parent.chmod(0o755)
    included.write_text(f"[mysqld]\nsocket = {top}/shop.sock\n")
    included.chmod(0o600)
    mariadb.configure(line.format(top=top))
    with pytest.raises(ConfigProblem, match=f"cannot read {included}"):
        read_settings(mariadb)
    included.chmod(0o644)
    assert read_settings(mariadb)["socket"] == f"{top}/shop.sock"


def test_apache_is_not_checked_at_the_port_of_a_disabled_section(create):
    server = create("apache")
    with socket.create_server(("127.0.0.1", 0)) as other:
        disabled = f"<IfDefine SSL>\n  Listen 127.0.0.1:{other.getsockname()[1]}\n</IfDefine>"
        server.replace("Listen ", f"{disabled}\nListen \\\n  ")
        server.start()
        assert f"127.0.0.1:{server.port} answers" in server.probe().detail


def test_nginx_is_not_checked_where_it_expects_the_proxy_protocol(create):
    server = create("nginx")
    server.replace("listen ", f"listen 127.0.0.1:{free_port()} proxy_protocol; listen ")
    server.start()
    assert f"127.0.0.1:{server.port} answers" in server.probe().detail
    assert "PROXY" not in (server.top / "error.log").read_text()
