"""Types that were written for a release keep working, and a daemon of a release understands the present types."""

import ast
import json
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from sundog import alert, fence, method, monitor, resource
from sundog._interfaces.resource_type import ResourceType, load_type
from sundog.config.load import parse
from sundog.config.sections.fencing import cuts_power, level_label
from sundog.daemon.groups._stop.stop_blockers import find_blocking_processes, find_unstoppable
from sundog.daemon.groups.host_operations import LocalHostOperations
from sundog.daemon.groups.progress import kill_timeout_s
from sundog.errors import SundogError
from sundog.fence.parts.power_control import create_device
from sundog.kinds import Permit
from sundog.resource._callers import activity_checks, preflight, smf_instances
from sundog.solaris.host import Host
from unit.compatibility.releases import COMMITS
from unit.test_type_interfaces import INTERFACES, TYPES, parse_module

LIB = Path(__file__).parents[3] / "lib"
HEAD = """
from typing import Annotated, NamedTuple
from sundog.kinds import Activity, Problem
class Params(NamedTuple):
    port: Annotated[int, "its port"] = 80
"""
OLD_TYPES = {
    resource: """
CARRIES = True
METHODS_S = (7, 8)
calls = []
def start(host, p, permit): pass
def stop(host, p): pass
def preflight(host, p, known={}): return [Problem("no " + known["brought"])]
def brings(host, p): return {"brought": "licence"}
def lacks(p, files): return [Problem("no driver")]
def known(host, p): return {"port": str(p.port)}
def holders(host, p): return ["a shell"]
def list_holders(mountpoint): raise AssertionError("this helper is no operation")
def lost(host, p): return "its disk is gone"
def came_up(host, p): return True
def tidy(host, p): calls.append("tidy")
def end(host, p, fmri): calls.append("end")
def activity(host, p, known): return Activity("it runs", "stop it")
def stopped_within_s(p): return 42
def in_smf(p): return {"own application": {"port": "count: 80"}}
""",
    monitor: """
COMPARED = True
EVERY_S = 33.0
EXAMPLE = "{type: old}"
def objection(p, zone): return "port 1 is reserved" if p.port == 1 else ""
def ask(p, call): return f"port {p.port} answers"
""",
    fence: """
BY_HAND = False
HYPERVISOR = True
def device(level, node, me): return (level.params.port, node, me)
def label(params): return "old box"
def takes_s(params): return 300
""",
    alert: """
sent = []
def conflict(keys): return "port 2 is reserved" if keys.get("port") == 2 else ""
def send(params, message): sent.append(message)
""",
}
SITE = """
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links: {public: {type: lan, network: 10.0.0.0/24}}
fence: {n1: [{type: old}], n2: [{type: old}]}
alerts: {ops: {type: old, port: 25}}
groups:
  web: {nodes: [n1, n2], resources: {app: {type: old}}, monitors: {page: {type: old, port: 443}}}
"""


def parse_site(text=SITE):
    return parse(text, name="x", types=resource.parameters(), files={})


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    for package, source in OLD_TYPES.items():
        directory = tmp_path / package.__name__
        directory.mkdir()
        (directory / "old.py").write_text(HEAD + source)
        monkeypatch.setattr(package, "__path__", [*package.__path__, str(directory)])
    yield parse_site()
    for package in OLD_TYPES:
        del sys.modules[f"{package.__name__}.old"]
        delattr(package, "old")


def test_old_resource_type_is_asked_under_its_old_names(cluster):
    group = cluster.groups["web"]
    (app,) = group.resources
    host = Host()
    assert load_type("old").MAY_STORE_PROGRAMS and load_type("old").METHOD_TIMEOUTS_S == (7, 8)
    assert find_blocking_processes(host, group, "app") == ["a shell"]
    assert find_unstoppable(host, group) == "app: its disk is gone"
    assert kill_timeout_s(app) == 42
    assert [found.text for found in preflight.run_check(host, preflight.GroupCheck(group))] == [
        "no licence",
        "no driver",
    ]
    assert activity_checks.has_activity_check(app)
    assert activity_checks.check_resources(host, [(app, {})])[0].what == "it runs"
    assert "own application" in smf_instances.type_specific_definition(app)[0]
    assert LocalHostOperations().came_up(cluster) == ("web",)
    preflight.tidy_standby(host, [group])
    LocalHostOperations().stop_directly(group, "app")
    assert resource.module("old").calls == ["tidy", "end"]


def test_old_monitor_fence_and_alert_types_are_asked_under_their_old_names(cluster):
    (page,) = cluster.groups["web"].monitors
    assert page.watch.every_s == 33.0 and monitor.ask("old", page.params, 5.0).detail == "port 443 answers"
    (level,) = cluster.fence["n1"]
    assert (level_label(level), level.timeout_s, cuts_power(level)) == ("old box", 300, True)
    assert create_device(level, "n1", "n2") == (80, "n1", "n2")
    alert.send("old", cluster.alerts["ops"].params, "db is down")
    assert sys.modules["sundog.alert.old"].sent == ["db is down"]
    for old_port, new_port in (("443", "1"), ("25", "2")):
        with pytest.raises(SundogError, match=f"port {new_port} is reserved"):
            parse_site(SITE.replace(f"port: {old_port}", f"port: {new_port}"))


def test_preflight_of_the_first_release_takes_no_identities():
    assert ResourceType(SimpleNamespace(preflight=lambda host, p: [p])).preflight(None, "problem", {}) == ["problem"]


def test_type_may_delegate_its_names_to_another_module():
    module = type(sys)("wrapper")
    module.__getattr__ = SimpleNamespace(CARRIES=True, holders=lambda host, p: ["a shell"]).__getattribute__
    assert ResourceType(module).MAY_STORE_PROGRAMS and ResourceType(module).list_holders(None, None) == ["a shell"]


def test_released_function_accepts_the_module_of_a_type():
    module = SimpleNamespace(known=lambda host, p: {"pool tank": "7"})
    params = [SimpleNamespace(exclusive="pool", identity="tank")]
    assert method.read_new_identities(module, params, Permit(1, False, "")) == {"pool tank": "7"}


def run_python(program, *arguments):
    done = subprocess.run([sys.executable, "-I", "-c", program, *arguments], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.slow
def test_released_lookups_find_the_present_types_under_the_old_names():
    program = """
import sys
sys.path.insert(0, sys.argv[1])
from sundog import method
from sundog.kinds import FENCES, MONITORS
from sundog.resource import RESOURCES, by_hook, hook, trait, zpool
assert hook("zpool", "known") is RESOURCES.hook("zpool", "known") is zpool.known is zpool.read_identities
assert method.load_type("zpool").holders is zpool.list_holders and hook("exec", "holders") is None
assert trait("zpool", "CARRIES") and not trait("exec", "CARRIES") and trait("gone", "METHODS_S") == (600, 600)
assert by_hook("zpool", "in_smf", zpool.Params("tank")) and by_hook("gone", "in_smf", None) is None
assert FENCES.trait("scsi", "BARS") and not FENCES.trait("ipmi", "BARS") and MONITORS.hook("nic", "COMPARED")
"""
    run_python(program, LIB)


def list_released_names(library):
    """Return, for each type of a library, the names that it defines and that have since been renamed."""
    found = {}
    for family, interface in INTERFACES.items():
        for path in library.glob(f"{family.package.replace('.', '/')}/[a-z]*.py"):
            body = ast.parse(path.read_bytes()).body
            names = {node.name for node in body if isinstance(node, ast.FunctionDef)}
            names |= {getattr(node.targets[0], "id", "") for node in body if isinstance(node, ast.Assign)}
            found[f"{family.package}.{path.stem}"] = sorted(names & interface.RENAMED.keys())
    return found


@pytest.mark.slow
@pytest.mark.parametrize("release", range(2, 8))  # the types of 0.7.0 have the present names
def test_types_of_a_release_work_as_those_of_a_third_party(release, library_of):
    """These types import only public names, so their files can be added to the present library."""
    program = """
import importlib, json, shutil, sys, tempfile
sys.path.insert(0, sys.argv[1])
with tempfile.TemporaryDirectory() as directory:
    for path, names in json.loads(sys.argv[3]).items():
        _, category, name = path.split(".")
        shutil.copy(f"{sys.argv[2]}/sundog/{category}/{name}.py", f"{directory}/old_{category}_{name}.py")
        importlib.import_module(f"sundog.{category}").__path__.append(directory)
        importlib.invalidate_caches()
        module = importlib.import_module(f"sundog.{category}.old_{category}_{name}")
        interface = getattr(importlib.import_module(f"sundog._interfaces.{category}_type"), f"{category.title()}Type")
        for old in names:
            assert getattr(interface(module), interface.RENAMED[old]) is getattr(module, old), (path, old)
"""
    library = library_of(release)
    names = list_released_names(library)
    chosen = ("resource.vnic", "resource.smb_share", "monitor.tcp", "monitor.nic", "fence.manual", "alert.patlite")
    assert "ask" in names["sundog.monitor.tcp"] and "holders" in names["sundog.resource.vnic"]
    run_python(program, LIB, library, json.dumps({f"sundog.{path}": names[f"sundog.{path}"] for path in chosen}))


@pytest.mark.slow
def test_running_daemon_of_the_last_release_finds_the_old_names_in_types_that_it_loads_late(library_of):
    program = """
import json, sys
sys.path.insert(0, sys.argv[2])
import sundog.aliases, sundog.resource
from sundog.kinds import ALERTS, FENCES, MONITORS
sundog.aliases.read_table()
for package in (sundog, sundog.resource):
    package.__path__[:] = [path.replace(sys.argv[2], sys.argv[1]) for path in package.__path__]
families = {family.package: family for family in (sundog.resource.RESOURCES, MONITORS, FENCES, ALERTS)}
for path, names in json.loads(sys.argv[3]).items():
    package, _, name = path.rpartition(".")
    family, name = families[package], name.replace("_", "-")
    assert family.module(name).__file__.startswith(sys.argv[1])
    assert [old for old in names if family.hook(name, old) is None] == [], path
"""
    library = library_of(max(COMMITS))
    run_python(program, LIB, library, json.dumps(list_released_names(library)))


@pytest.mark.parametrize(("family", "name"), TYPES)
def test_type_with_a_renamed_operation_adds_its_old_names_at_its_end(family, name):
    interface = INTERFACES[family]
    module = family.module(name)
    if not vars(module).keys().isdisjoint(interface.RENAMED.values()):
        assert ast.unparse(parse_module(module.__name__).body[-1]) == f"{interface.__name__}.add_old_names(globals())"
