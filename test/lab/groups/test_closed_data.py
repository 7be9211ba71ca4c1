"""A stop can tell with a node's own utilities whether PostgreSQL has closed its data."""

import os

import pytest

from sunlab.lab import Lab
from unit.resource.application.servers import POSTGRES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]
DATA = "/var/tmp/pg"
IS_DATA_CLOSED = f"""
import sys
sys.path.insert(0, "/usr/lib/sundog/lib")
from sundog.method_args import build_params
from sundog.resource.postgresql import Params, PostgreSQLServer
from sundog.resource.parts.application.shell import ServerShell
from sundog.solaris.host import Host
print(PostgreSQLServer(ServerShell(Host()), build_params(Params, {{"data": "{DATA}"}})).is_data_closed())
"""


def test_data_is_closed_only_after_a_clean_shutdown():
    layout = {
        "lab": f"pgc{os.getpid() % 100000}",
        "networks": {"public": {"subnet": "10.0.0.0/24"}},
        "nodes": {"n1": {"addresses": {"public": "10.0.0.1/24"}}},
    }
    with Lab.up(layout) as lab:
        lab.wait_booted("n1", 60)

        def is_closed_after(command):
            lab.exec("n1", ["/bin/sh", "-c", f"cd / && runuser -u postgres -- {POSTGRES}/{command} -D {DATA}"])
            return lab.exec("n1", ["python3", "-c", IS_DATA_CLOSED]).stdout == "True\n"

        start = f"pg_ctl start -w -l {DATA}/log -o '-k /tmp'"
        assert is_closed_after("initdb -N --locale=C")
        assert not is_closed_after(start)
        assert is_closed_after("pg_ctl stop -m fast")
        assert not is_closed_after(start)
        assert not is_closed_after("pg_ctl stop -m immediate")
