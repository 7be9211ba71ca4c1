"""Settings and hooks for all tests: environment, hypothesis profiles, options and test order."""

import fcntl
import gc
import os
import random
import signal
import sys
from collections.abc import Generator
from pathlib import Path
from typing import Any

import pytest

HERE = Path(__file__).parent
LAB_TIMEOUT_S = 600
ORDER = ("lab/votes", "conformance", "lab", "unit/daemon", "model", "simulation", "unit")

# The programs that tests start are those of this checkout, whatever is installed.
os.environ["PYTHONPATH"] = str(Path(__file__).parents[1] / "lib")

# Bytecode is kept: without it each of thousands of started programs compiles its modules anew.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
sys.dont_write_bytecode = False
# Tests read the command's messages in English, whatever the developer's locale is.
if "LC_ALL" in os.environ:
    os.environ["LC_CTYPE"] = os.environ.pop("LC_ALL")
os.environ["LC_MESSAGES"] = "C"
# Sundog warns of files that a group may write, which is the default for users of Ubuntu.
os.umask(0o022)

# Most objects that tests create are freed by reference counting, so the garbage collector can run rarely.
gc.set_threshold(20000)


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config: pytest.Config) -> None:
    if config.getoption("--target") == "local":
        return  # a Solaris host has neither the lab's libraries nor hypothesis
    from hypothesis import HealthCheck, settings

    from lab import isolation
    from lab.journals import JournalReporter
    from runner import processor_time, selection, workers

    config.pluginmanager.register(isolation)
    config.pluginmanager.register(JournalReporter())
    config.pluginmanager.register(processor_time)
    config.pluginmanager.register(selection)
    config.pluginmanager.register(workers)
    # The duration of an example depends more on the machine's load than on the code.
    settings.register_profile("explore", deadline=None, suppress_health_check=[HealthCheck.too_slow])
    # Every run tries the same examples, unless `--hypothesis-profile explore` asks for new ones.
    settings.register_profile("seeded", settings.get_profile("explore"), derandomize=True)
    settings.register_profile("quick", settings.get_profile("seeded"), max_examples=25)
    settings.load_profile("seeded")


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("conformance")
    group.addoption(
        "--target",
        choices=("lab", "local"),
        default="lab",
        help="conformance: run on a lab host, or on this Solaris host (as root)",
    )
    parser.addoption("--release", metavar="COMMIT", default="", help="test/lab/claims: test this commit's package")
    parser.addoption("--write-needs", metavar="FILE", help="write what bin/bootstrap must install for these tests")
    parser.addoption(
        "--shuffle",
        type=int,
        metavar="SEED",
        help="run the tests in a random order; those of a file stay together, except conformance cases",
    )


@pytest.hookimpl(hookwrapper=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Generator[None, Any]:
    """Let only one worker at a time collect a file. The first compiles it and its imports; the others reuse that."""
    if not isinstance(collector, pytest.Module) or not hasattr(collector.config, "workerinput"):
        yield
        return
    with collector.path.open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield
    gc.freeze()


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Order the tests by `ORDER`, give the lab tests a longer default timeout, and let --timeout lengthen any.

    Long tests run first and short ones last, which keeps every worker busy to the end.
    """
    least_s = config.getoption("timeout", None) or 0
    for item in items:
        marker = item.get_closest_marker("timeout")
        if marker or HERE / "lab" in item.path.parents:
            own_s = marker.args[0] if marker else LAB_TIMEOUT_S
            item.add_marker(pytest.mark.timeout(own_s and max(own_s, least_s)), append=False)
    seed = config.getoption("--shuffle")
    if seed is not None:
        items.sort(key=lambda item: shuffle_key(item, seed))
    ranks = {
        path: next((at for at, part in enumerate(ORDER) if HERE / part in path.parents), 0)
        for path in {item.path for item in items}
    }
    items.sort(key=lambda item: ranks[item.path])


def shuffle_key(item: pytest.Item, seed: int) -> tuple[float, ...]:
    """Return a sort key with which a seed gives a file's tests the same order, whichever other tests are selected.

    Tests with the same parameters of a shared fixture stay together, or the fixture would be built repeatedly.
    """
    file = "" if HERE / "conformance" in item.path.parents else item.nodeid.partition("::")[0]
    call = getattr(item, "callspec", None)
    shared = (
        []
        if call is None
        else [(name, index) for name, index in call.indices.items() if call._arg2scope[name].value != "function"]
    )
    return tuple(random.Random(f"{seed} {part}").random() for part in (file, shared, item.nodeid))


@pytest.fixture(scope="session", autouse=True)
def no_inherited_ignored_signals() -> None:
    """Under `&` or nohup some signals are ignored. Programs that tests start would inherit that, but not a handler."""
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT):
        if signal.getsignal(number) == signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler if number == signal.SIGINT else lambda *_: None)


@pytest.fixture(scope="module", autouse=True)
def short_collections() -> None:
    """A full garbage collection over thousands of tests would outlast the lease of a daemon in this process."""
    gc.collect()
    gc.freeze()
