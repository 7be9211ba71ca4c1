"""Processes of other users and zones that are named mysqld_safe cost the stop of a database next to nothing."""

import pytest

from sundog.method_args import build_params
from sundog.resource import mysql
from sundog.resource.parts.application import processes
from sundog.resource.parts.application.processes import ServerProcess
from unit.scripted import host

PIDS = range(100, 2100)


def make_server(here):
    return mysql._hooks._server(here, build_params(mysql.Params, {"data": "/shop/mysql"}))


@pytest.mark.parametrize("uid", [60001, 0], ids=["another user", "root of a zone"])
def test_commands_of_a_stop_do_not_grow_with_the_wrappers_of_strangers(uid):
    here, script = host(ps=(0, f"{uid}\n", ""), sh=(0, "", ""))
    table = "".join(f"sh {pid} 1 S 00:00 /bin/sh ./mysqld_safe\n" for pid in PIDS)
    script.answers[" ".join(["ps", *processes.PS[1:]])] = (0, table, "")
    script.answers["ps -e -o pid= -o uid="] = (0, "".join(f"{pid} {uid}\n" for pid in PIDS), "")
    make_server(here).end_idle_supervisors(None)
    assert len(script.asked) <= 3 and not any("kill" in line for line in script.asked)


def test_process_table_is_not_read_again_for_each_wrapper():
    class CountingTable(list):
        readings = 0

        def __iter__(self):
            self.readings += 1
            return super().__iter__()

    table = CountingTable(ServerProcess(pid, 1, False, 0, "sh", "/bin/sh ./mysqld_safe") for pid in PIDS)
    assert make_server(host()[0]).may_be_restarting(table) and table.readings <= 3


@pytest.mark.parametrize(("cpu_s", "is_idle"), [(0, True), (1, False)])
def test_wrapper_is_idle_unless_a_server_below_it_has_worked(cpu_s, is_idle):
    table = [
        ServerProcess(10, 1, False, 0, "sh", "/bin/sh ./mysqld_safe"),
        ServerProcess(11, 10, False, 0, "sh", "/bin/sh ./mysqld_safe"),
        ServerProcess(12, 11, False, cpu_s, "mysqld", "mysqld"),
        ServerProcess(13, 1, False, 5, "mysqld", "mysqld"),
    ]
    assert make_server(host()[0]).may_be_restarting(table) is is_idle
