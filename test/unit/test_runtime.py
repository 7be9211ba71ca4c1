"""The real runtime, and the rule that the coordinator does not go around it."""

import ast
import re
import socket
import threading
from pathlib import Path

import pytest

from sundog import runtime

SUNDOG = Path(__file__).parents[2] / "lib/sundog"
#: The code that runs in virtual time.
PATTERNS = """
daemon/**/*.py control/**/*.py journal/*.py incident/*.py secret/*.py clusterpro/commands/*.py method.py
peer_requests.py polling.py net/heartbeat_links.py monitord/loop.py monitord/coordinator_client.py
"""
FORBIDDEN = re.compile(
    r"time\.(time|monotonic|sleep|perf_counter|thread_time|process_time|clock_gettime)(_ns)?"
    r"|time\.(gmtime|localtime|ctime)\(0\)|time\.strftime\(1\)|datetime\.date(time)?\.(now|utcnow|today)"
    r"|threading\.(Thread|Timer|Condition|Barrier|Semaphore)|concurrent\.futures\.\w+PoolExecutor|queue\.\w*Queue\(\d\)"
    r"|_?socket\.(socket|socketpair|create_connection|create_server)\(\d\)|(select|random|secrets|uuid)\.\w+|os\.urandom"
)


def find_bypasses(source):
    """Return the forbidden names that the source uses. A call is named with the number of its arguments."""
    nodes = list(ast.walk(ast.parse(source)))
    imported = {}
    for node in nodes:
        if isinstance(node, ast.Import):
            imported.update({one.asname: one.name for one in node.names if one.asname})
            imported.update({one.name.split(".")[0]: one.name.split(".")[0] for one in node.names})
        elif isinstance(node, ast.ImportFrom):
            imported.update({one.asname or one.name: f"{node.module}.{one.name}" for one in node.names})

    def full_name(node):
        if isinstance(node, ast.Call):
            return f"{full_name(node.func)}({len(node.args)})"
        if isinstance(node, ast.Attribute):
            return f"{full_name(node.value)}.{node.attr}"
        return imported.get(node.id, "") if isinstance(node, ast.Name) else ""

    return [f"{node.lineno}: {full_name(node)}" for node in nodes if FORBIDDEN.fullmatch(full_name(node))]


def test_coordinator_takes_clocks_threads_sockets_and_random_numbers_from_the_runtime():
    found = [
        f"{path.relative_to(SUNDOG)}:{bypass}"
        for pattern in PATTERNS.split()
        for path in SUNDOG.glob(pattern)
        for bypass in find_bypasses(path.read_text(encoding="utf-8"))
    ]
    assert found == [], "use sundog.runtime.current()"


@pytest.mark.parametrize(
    "source",
    [
        "import time; clock = time.monotonic",
        "import time as clock; clock.gmtime()",
        "from datetime import datetime; datetime.now()",
        "from threading import Thread as Worker; Worker()",
        "import concurrent.futures; concurrent.futures.ThreadPoolExecutor()",
        "import socket; socket.socket()",
    ],
)
def test_bypass_is_found_however_it_is_imported(source):
    assert find_bypasses(source)


def test_injected_runtime_does_not_reach_other_threads():
    injected = runtime.Runtime()
    real = runtime.use(injected)
    try:
        seen = real.create_queue()
        real.start_thread(lambda: seen.put(runtime.current()), "other")
        assert (runtime.current(), seen.get()) == (injected, real)
    finally:
        runtime.use(real)


def test_pool_has_its_threads_before_the_first_job():
    with runtime.current().create_pool(3, "early"):
        assert sum(one.name.startswith("early") for one in threading.enumerate()) == 3


def test_wait_for_a_socket_ends_with_data_or_at_once_if_the_time_has_passed():
    one, other = socket.socketpair()
    with one, other:
        assert not runtime.current().wait_readable(one, -1.0)
        other.send(b"x")
        assert runtime.current().wait_readable(one, 60.0)
