"""Fixtures of the conformance suite: the host under test, and objects that are removed after each case."""

import importlib
import itertools
import os
from collections.abc import Callable, Generator, Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from conformance.target import LabTarget, LocalTarget, Target
from conformance.zone import Zone

HERE = Path(__file__).parent
NUMBERS = itertools.count()


@pytest.fixture(scope="session")
def hosts(request: pytest.FixtureRequest) -> Iterator["Hosts"]:
    with closing(Hosts(local=request.config.getoption("--target") == "local")) as made:
        yield made


def lab_hosts() -> ModuleType:
    """Import the module for lab hosts on first use, because the lab does not run on a Solaris host."""
    return importlib.import_module("conformance.lab_hosts")


class Hosts:
    """The hosts under test, by platform. A lab host is built on first use."""

    def __init__(self, local: bool) -> None:
        self.local = local
        self.made: dict[str, Target] = {}
        self.ends: dict[str, ExitStack] = {}
        self.used: set[str] = set()

    def __call__(self, platform: str) -> Target:
        if platform not in self.made:
            ends = self.ends[platform] = ExitStack()
            self.made[platform] = LocalTarget() if self.local else ends.enter_context(lab_hosts().build(platform))
        self.used.add(platform)
        return self.made[platform]

    def discard_unclean(self) -> None:
        """Take down each lab that the last case left unclean. The next case gets a new lab."""
        while self.used:
            platform = self.used.pop()
            host = self.made[platform]
            if isinstance(host, LabTarget) and not lab_hosts().is_clean(host.lab):
                del self.made[platform]
                self.ends.pop(platform).close()

    def close(self) -> None:
        with ExitStack() as stack:
            for ends in self.ends.values():
                stack.push(ends)


@pytest.fixture(autouse=True)
def clean_hosts(hosts: Hosts) -> None:
    hosts.discard_unclean()


@pytest.fixture
def host(request: pytest.FixtureRequest, hosts: Callable[[str], Target]) -> Target:
    """The host under test: a lab host of the case's platform (default: illumos), or this host with --target local."""
    wanted = getattr(request, "param", None)
    target = hosts(wanted or "illumos")
    if wanted is not None and target.platform != wanted:
        pytest.skip(f"this host is {target.platform}")
    return target


@pytest.fixture
def lone(hosts: Callable[[str], Target]) -> Target:
    """A host for cases that affect all its services: a separate lab host, or this host if CONF_DISRUPT allows it."""
    host = hosts("illumos")
    if isinstance(host, LabTarget):
        return LabTarget(host.lab, "n2", host.platform)
    if not os.environ.get("CONF_DISRUPT"):
        pytest.skip("this case would stop the services of this host (set CONF_DISRUPT=yes to allow that)")
    return host


@pytest.fixture
def lone_zfs(host: Target) -> Target:
    """A host that has no pool. The cases of one platform run in sequence, each with its own pool."""
    if host.run("zpool list -Ho name").out.replace("no pools available\n", ""):
        pytest.skip("this host has pools")
    return host


@pytest.fixture
def service(host: Target) -> Iterator[Callable[..., str]]:
    """A function that creates a service from a manifest body and returns its short name; deleted after the case."""
    made: list[str] = []

    def make(body: str, name: str = "") -> str:
        name = name or f"t{os.getpid()}-{next(NUMBERS)}"
        made.append(name)
        host.load(name, body)
        return name

    yield make
    for name in reversed(made):
        host.unload(name)


@pytest.fixture(scope="session")
def zones_dataset(hosts: Callable[[str], Target], request: pytest.FixtureRequest) -> Iterator[None]:
    """A real host installs and attaches zones only where the parent of the zonepath is a dataset."""
    if request.config.getoption("--target") != "local":
        yield
        return
    host = hosts("illumos")
    dataset = host.do(f"zfs list -H -o name {os.path.dirname(host.zones)}").strip() + "/conf-zones"
    host.do(f"zfs create -p {dataset}")
    yield
    host.run(f"zfs destroy -r {dataset}")


@pytest.fixture(scope="session")
def installed(hosts: Callable[[str], Target], zones_dataset: None) -> Iterator[Callable[[Target], Zone]]:
    made: dict[str, Zone] = {}

    def zone(host: Target) -> Zone:
        if os.environ.get("CONF_NO_ZONE"):
            pytest.skip("zone installation is disabled (CONF_NO_ZONE is set)")
        if host.platform not in made or made[host.platform].host is not host:
            one = made[host.platform] = Zone(host, f"conf-z{os.getpid()}")
            host.do(f"mkdir -p {host.zones}; chmod 700 {host.zones}")
            one.configure()
            one.adm("install")
        return made[host.platform]

    yield zone
    for one in made.values():
        if not isinstance(one.host, LocalTarget):
            continue  # it is removed with its lab
        one.host.run(f"zoneadm -z {one.name} halt")
        one.host.do(f"zoneadm -z {one.name} uninstall -F; zonecfg -z {one.name} delete -F")


@pytest.fixture
def zone(host: Target, installed: Callable[[Target], Zone]) -> Iterator[Zone]:
    one = installed(host)
    one.rest()
    yield one
    one.rest()


@pytest.fixture
def zone_name(host: Target, zones_dataset: None) -> Iterator[str]:
    """A name for a zone that the case may configure."""
    name = f"conf-c{os.getpid()}-{next(NUMBERS)}"
    yield name
    host.run(f"zonecfg -z {name} delete -F")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any]:
    """On a real host, print each failure at once, because a time limit may end the run before pytest's summary."""
    report = (yield).get_result()
    if report.failed and item.config.getoption("--target") == "local":
        item.config.get_terminal_writer().write(f"\n{report.longreprtext}\n", flush=True)


def pytest_collection_modifyitems(items: list[Any]) -> None:
    check_row_marks([item for item in items if HERE in item.path.parents])


def check_row_marks(items: list[Any]) -> None:
    """Raise UsageError unless every case has a `row` mark with a unique name."""
    taken: dict[str, str] = {}
    for item in items:
        marker = item.get_closest_marker("row")
        case = f"{item.path.name}::{item.originalname}"
        if marker is None:
            raise pytest.UsageError(f"{case} has no row mark; add @row(NAME, SOURCE)")
        if taken.setdefault(marker.args[0], case) != case:
            raise pytest.UsageError(f"{case}: row {marker.args[0]} is already used by {taken[marker.args[0]]}")
