"""Each daemon loads only what it uses, because every module costs memory on every node and time at every start."""

import socket
import subprocess
import sys
from pathlib import Path

import pytest

from sundog.system import spawner

pytestmark = pytest.mark.slow

LIB = str(Path(__file__).parents[2] / "lib")
#: For the modules of each process, the large modules that it must not load.
UNWANTED = {
    "sundog.failfast.main": "typing re threading enum collections sundog.kinds",
    "sundog.monitord.main": "typing re threading socket enum collections",
    "sundog.monitord.loop sundog.resource.exec sundog.resource.floating_ip sundog.monitor.tcp": (
        "_hashlib ssl yaml asyncio subprocess dataclasses inspect sundog.config.model"
    ),
    "sundog.resource._account_checks sundog.core.group.readiness": "dataclasses inspect",
    "sundog.resource.parts.exec_legacy": "_hashlib",
    "sundog.resource.parts.exec_program_checks": (
        "sundog.resource.parts.stop_blockers sundog.solaris.zone sundog.solaris.storage.zpool"
    ),
    "sundog.service_managers.smf": "sundog.resource.service",
    "sundog.daemon.operations.alert_list_and_test": "sundog.alertd.messages sundog.incident.render",
    "sundog.alertd.main sundog.alert.mail": (
        "ssl smtplib email asyncio subprocess sundog.core.node sundog.config.schema sundog.resource sundog.codes"
    ),
    "sundog.daemon.main": (
        "click difflib email http.client sundog.resource.zone sundog.monitor.http sundog.fence.redfish "
        "sundog.resource.parts._zone.zone_file"
    ),
    "sundog.cli.main sundog.cli.status sundog.cli.group": "yaml ssl asyncio sundog.config.model",
}


def run_python(program):
    command = [sys.executable, "-I", "-c", f"import sys; sys.path.insert(0, {LIB!r})\n{program}"]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.split()


@pytest.mark.parametrize("modules", UNWANTED, ids=lambda modules: modules.split()[0])
def test_process_does_not_load_what_it_does_not_use(modules):
    # Failfast needs ctypes, which loads threading in some builds of Python.
    needed = "import ctypes\n" if modules == "sundog.failfast.main" else ""
    loaded = run_python(
        f"{needed}before = set(sys.modules); import {', '.join(modules.split())}; print(*{{*sys.modules}} - before)"
    )
    assert set(modules.split()) <= set(loaded)
    assert set(UNWANTED[modules].split()) & set(loaded) == set()


#: Prints the modules of a coordinator with the configuration FIRST, and at the moment when SECOND gets its units.
APPLY = """
from types import SimpleNamespace as Stub
from sundog import resource
from sundog.config.load import parse
from sundog.daemon import main, operations
from sundog.daemon.config.rollout import ConfigRollout
def read(text):
    return parse(text, name="cluster.yaml", types=resource.parameters(), files={"web.cfg": ZONE_FILE})
operations.load_handlers()
first = read(FIRST)
main.load_incident_modules(first)
print(",".join(sys.modules))
installer = Stub(install_files=lambda *arguments: True)
rollout = Stub(cluster=first, _installer=installer, define_units=lambda new: print(",".join(sys.modules)))
ConfigRollout._install(rollout, None, read(SECOND), 2, None)
"""
PLAIN_CLUSTER = """
cluster: shop
key_file: /etc/sundog/key
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}, n3: {addresses: [10.0.0.3]}}
links: {public: {type: lan, network: 10.0.0.0/24}}
groups:
  web:
    nodes: [n1, n2, n3]
    resources:
      server: {type: exec, start: /opt/server &}
      ip: {type: floating-ip, address: 10.0.0.100/24}
"""
POOL = "      pool: {type: zpool, pool: tank}\n"
ZONE = "      web: {type: zone, zone: web, config: web.cfg, needs: [pool]}\n"
ZONE_FILE = "create -b\nset zonepath=/tank/web\nset brand=sparse\nset ip-type=exclusive\n"
EXEC_IN_ZONE = "sundog.resource.parts.exec_in_zone"
ADDRESS_IN_ZONE = "sundog.resource.parts._zone.zone_address"


@pytest.mark.parametrize(
    "added, modules",
    [
        (POOL, {"sundog.replication.drill_site", "sundog.replication.model", "sundog.resource.parts.stop_blockers"}),
        (POOL + ZONE, {EXEC_IN_ZONE, ADDRESS_IN_ZONE, "sundog.resource.parts._zone.zone_file"}),
    ],
    ids=["pool", "zone"],
)
def test_coordinator_loads_a_feature_with_the_first_configuration_that_uses_it(added, modules):
    texts = f"FIRST = {PLAIN_CLUSTER!r}; SECOND = {PLAIN_CLUSTER + added!r}; ZONE_FILE = {ZONE_FILE!r}"
    before, after = (set(line.split(",")) for line in run_python(texts + APPLY))
    assert modules & before == set()
    assert modules - after == set()


@pytest.mark.parametrize("type_name, module", [("exec", EXEC_IN_ZONE), ("floating-ip", ADDRESS_IN_ZONE)])
def test_monitord_loads_the_code_for_zones_with_the_first_check_in_a_zone(type_name, module):
    program = f"""from sundog.monitord import loop
loop._load_incident_modules()
for params in ({{}}, {{"zone": "web"}}):
    loop._load_check_modules(loop.CheckSpec({type_name!r}, params, 1.0, 1.0, ()))
    print({module!r} in sys.modules)"""
    assert run_python(program) == ["False", "True"]


def test_spawner_is_imported_and_so_runs_from_byte_code():
    ours, theirs = socket.socketpair()
    ours.close()
    with theirs:
        command = [spawner.COMMAND[0], "-X", "importtime", *spawner.COMMAND[1:]]
        done = subprocess.run(command, stdin=theirs, capture_output=True, text=True, check=True)
    assert "spawner_main" in done.stderr.split()


@pytest.mark.parametrize("modules", UNWANTED, ids=lambda modules: modules.split()[0])
def test_libraries_for_text_are_not_loaded_before_they_are_needed(modules):
    loaded = run_python(f"import {', '.join(modules.split())}; print(*sys.modules)")
    assert {"charset_normalizer", "w3lib", "wcwidth"} & set(loaded) == set()


def test_check_of_an_address_does_not_load_the_tables_for_host_names():
    program = "from sundog.monitor.parts import connection; connection._resolve('127.0.0.1', 80); print(*sys.modules)"
    assert "encodings.idna" not in run_python(program)
