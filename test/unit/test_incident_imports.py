"""A daemon imports nothing in the middle of an incident, when its root disk may be dead."""

import json
import socket
import subprocess
import sys
from typing import NamedTuple

import pytest

from sundog.kinds import ALERTS, FENCES, Family
from sundog.resource import RESOURCES
from unit.reachable_imports import LIB, Name, find_late_imports

pytestmark = pytest.mark.slow

#: The functions whose late imports may stay, by the reason.
SKIPPED = {
    "reads or changes a configuration": """_parse _suggest_agent closest_match hand_back identity list_members
        nested_keys objection review review_as review_replica review_resource""",
    "only a method, a command or a drill calls it": """_start_instance check_start create_standard_socket
        get_smf_properties list_attach_logs start""",
    "checks readiness, which is no incident": """_check_owner check_next_start has_other_identity
        has_outdated_identities list_standby_warnings preflight read_identities""",
    "decodes a log or key file that it has just read from the root disk": "decode_text normalise",
    "works on the history": "_advance",
    "loads a driver when it is configured": "_open_library _open_with_pyserial create_client require_kazoo",
    "each check that needs it calls it, and so the first": """_get_shared_context _read_unit_state build_command
        create_pinned_context encrypt lacking run_in_background""",
    "only a zone has such a file, and its type has these modules": "_has_smf",
    "the spawner takes its place": "start_as",
    "the daemons that call it have its module": "create_pool create_queue run_loop utc_now",
}
#: Runs in a new process. Each type gets a fork of its own, so that it cannot rely on the modules of another.
PROGRAM = """
import json, os, sys
from types import SimpleNamespace as Config
sys.path.insert(0, sys.argv[1])
import {module} as daemon
keys = {keys}
{at_start}
print(json.dumps(list(sys.modules)), flush=True)
for module in sys.argv[2:]:
    if not os.fork():
        __import__(module)
        name = module.rpartition(".")[2].replace("_", "-")
        {with_type}
        print(json.dumps(list(sys.modules)), flush=True)
        os._exit(0)
    os.wait()
"""
CHECK_HOOKS = "probe run_secondary_check find_stopped_server get_startup_grace_s"
STOP_HOOKS = """can_kill_start end_holders explain_impossible_stop explain_lost_storage find_activity force_unmount
    get_start_limit_s get_stop_limit_s kill_processes list_down_links list_holders probe stop stop_directly"""


class Daemon(NamedTuple):
    entry: Name
    at_start: str
    with_type: str = "pass"
    hooks: dict[Family, str] = {}


DAEMONS = {
    "coordinator": Daemon(
        Name("sundog.daemon.main", "run_coordinator"),
        "daemon.load_incident_modules(Config(groups={}, fence=True))",
        "resources = [Config(type=name, params=Config(**keys))]; "
        "daemon.load_incident_modules(Config(groups={'': Config(resources=resources)}, fence=True))",
        {RESOURCES: STOP_HOOKS, FENCES: "make_device"},
    ),
    "monitord": Daemon(
        Name("sundog.monitord.loop", "CheckLoop"),
        "daemon._load_incident_modules()",
        "daemon._load_check_modules(Config(type=name, params=keys))",
        {RESOURCES: CHECK_HOOKS},
    ),
    "alertd": Daemon(
        Name("sundog.alertd.main", "run_alertd"),
        "daemon._load_senders(Config(alerts={}))",
        "daemon._load_senders(Config(alerts={'': Config(type=name)}))",
        {ALERTS: "send"},
    ),
    "replicad": Daemon(
        Name("sundog.replicad.main", "main"), "daemon._incident_imports.load(daemon._incident_imports.REPLICAD)"
    ),
    "failfast": Daemon(Name("sundog.failfast.main", "main"), ""),
}


def run_python(program: str, *arguments: str) -> str:
    return subprocess.check_output([sys.executable, "-I", "-c", program, str(LIB), *arguments], text=True)


def is_only_for_zones(module: str, importer: Name) -> bool:
    """The calls are followed without their conditions, so the names must tell what only the key `zone` reaches."""
    return "zone" in module or "zone" in importer.module


@pytest.mark.parametrize(
    "name, has_zone", [*((name, True) for name in DAEMONS), ("coordinator", False), ("monitord", False)]
)
def test_daemon_has_loaded_every_late_import_that_an_incident_can_reach(name: str, has_zone: bool) -> None:
    daemon = DAEMONS[name]
    types = {
        family.module(type_name).__name__: hooks.split()
        for family, hooks in daemon.hooks.items()
        for type_name in family.names()
    }
    keys = {"zone": "web"} if has_zone else {}
    program = PROGRAM.format(
        module=daemon.entry.module, keys=keys, at_start=daemon.at_start, with_type=daemon.with_type
    )
    loaded = [set(json.loads(line)) for line in run_python(program, *types).splitlines()]
    roots = [[daemon.entry], *([Name(module, hook) for hook in hooks] for module, hooks in types.items())]
    assert len(loaded) == len(roots)
    skipped = frozenset(" ".join(SKIPPED.values()).split())
    missing = [
        f"{names[0].module} needs {module}, in {importer.module}:{importer.member}"
        for names, modules in zip(roots, loaded)
        for module, importer in find_late_imports(names, skipped).items()
        if module not in modules and (has_zone or not is_only_for_zones(module, importer))
    ]
    assert not missing, "add these to lib/sundog/_incident_imports.py:\n" + "\n".join(missing)


SEND = """
import sys
sys.path.insert(0, sys.argv[1])
from sundog import alert
from sundog.alertd import main
from sundog.errors import SundogError
cluster = main.parse_alert_settings("cluster: shop\\nalerts: {ops: %s}" % sys.argv[2], "cluster.yaml")
main._load_senders(cluster)
before = set(sys.modules)
ops = cluster.alerts["ops"]
facts = {"groups": [], "nodes": []}
message = alert.Message("shop", "1", 0, ("down",), "error", "db は停止", "db is down", facts)
try:
    alert.send(ops.type, ops.params, message)
except SundogError:
    print(*set(sys.modules) - before)
else:
    sys.exit("the message was accepted")
"""


@pytest.mark.parametrize(
    "settings",
    [
        "{type: mail, to: [ops@example.com], server: 127.0.0.1, port: PORT}",
        "{type: mail, to: [ops@example.com], sendmail: /bin/false}",
        "{type: webhook, url: 'https://127.0.0.1:PORT/', certificate: any}",
    ],
    ids=["smtp", "sendmail", "webhook"],
)
def test_the_standard_library_imports_nothing_for_the_first_alert(settings: str) -> None:
    with socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        assert run_python(SEND, settings.replace("PORT", str(refusing.getsockname()[1]))).split() == []
