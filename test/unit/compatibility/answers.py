"""The JSON fields and table columns of real answers, one line for each.

Three coordinators run in this process, on the harness of the source tree's own unit tests. The `sundog` command and
a socket client take them through a fixed scenario. An error is listed only if the step expects one.
"""

import asyncio
import io
import json
import re
from collections.abc import Callable, Iterator
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from typing import Any

from sundog.cli.main import run
from sundog.resource import parameters
from virtual import three_nodes as harness

SETTLE_WITHIN_S = 20.0

#: The monitor and the alert never run, because the harness starts no monitord and no alertd.
CONFIGURATION = """
cluster: shop
key_file: {key}
timing: {{timeout: 2s}}
nodes:
  n1: {{addresses: [127.0.{net}.1, 127.0.{more}.1]}}
  n2: {{addresses: [127.0.{net}.2, 127.0.{more}.2]}}
  n3: {{addresses: [127.0.{net}.3, 127.0.{more}.3]}}
links:
  private: {{type: lan, network: 127.0.{net}.0/24, port: {port}}}
  public: {{type: lan, network: 127.0.{more}.0/24, port: {port}}}
fence:
  n3: [{{type: manual}}]
groups:
  web:
    nodes: [n1, n2, n3]
    resources:
      app: {{type: exec, start: "{start}", stop: /bin/true}}
    monitors:
      port: {{type: tcp, host: 127.0.{net}.1, port: {port}}}
alerts:
  operator: {{type: command, run: /bin/true}}
"""

QUERY_COMMANDS = (
    "status",
    "node list",
    "link list",
    "quorum status",
    "fence list",
    "explain web",
    "log",
    "check {file}",
    "monitor list",
    "alert list",
    "timeouts show",
    "timeline web",
    "simulate --fail n2",
    "balance --dry-run",
    "group move web --node n1 --dry-run",
    "node drain n2 --dry-run",
    "rollback --list",
    "diff {changed}",
    "preflight",
    "event list",
)
QUERY_REQUESTS = (
    "status",
    "watch",
    "explain group=web",
    "quorum",
    "links",
    "log",
    "rights",
    "outages",
    "standbys",
    "balance",
    "simulate fail=n2",
    "journal",
    "timeline group=web",
    "alerts",
    "events",
    "export",
    "versions",
    "preview group=web node=n1",
    "preview-drain node=n2",
    "preflight",
    "monitors",
    "request request=explain group=web",
)
#: Each with the command that undoes it.
MAINTENANCE = (
    ("group suspend web --reason test --for 1h", "group resume web"),
    ("resource suspend web.app --reason test --for 1h", "resource resume web.app"),
    ("monitor freeze port --reason test --for 1h", "monitor thaw port"),
    ("timeouts stretch 2 --for 1h --reason test", "timeouts reset"),
    ("node drain n3 --reason test --for 1h", "node resume n3"),
    ("suspend --reason test --for 1h", "resume"),
)

Lists = dict[str, set[str]]


def collect(folder: Path, is_complete: Callable[[Lists], bool]) -> Lists:
    """Run the scenario in `folder`. The final queries repeat until `is_complete`, for SETTLE_WITHIN_S at most.

    Some fields appear only when a report from another node has arrived, so one round of queries may be too early.
    """

    lists: Lists = {"json": set(), "columns": set()}

    async def scene(cluster: Any) -> None:
        client = Client(cluster, folder, lists)
        await change_cluster(client)
        loop = asyncio.get_running_loop()
        deadline = loop.time() + SETTLE_WITHIN_S
        await query_cluster(client)
        while not is_complete(lists) and loop.time() < deadline:
            await asyncio.sleep(0.2)
            await query_cluster(client)

    harness.run_on_three_nodes(folder, scene, CONFIGURATION, types=parameters())
    return lists


class Client:
    """Sends commands and requests to node n1, and adds what the answers contain to `lists`."""

    def __init__(self, cluster: Any, folder: Path, lists: Lists) -> None:
        self.cluster = cluster
        self.lists = lists
        self.files = {"file": folder / "cluster.yaml", "changed": folder / "changed.yaml"}
        self.files["file"].write_text(cluster.text())
        self.files["changed"].write_text(cluster.text("/bin/echo"))

    async def command(self, line: str, expected_status: int = 0) -> bool:
        """Run a command with --json. Return whether it had the expected exit status."""
        status, output = await asyncio.to_thread(self._run, f"{line} --json")
        if status != expected_status:
            return False
        for answer in output.splitlines():
            self._add_fields(f"sundog {line}", json.loads(answer))
        return True

    async def table(self, line: str) -> None:
        _, output = await asyncio.to_thread(self._run, line)
        for heading in re.findall(r"(?m)^ *([A-Z][A-Z ]*  [A-Z ]*[A-Z]) *$", output):
            self.lists["columns"].update(f"sundog {line}: {column}" for column in re.split("  +", heading))

    async def request(self, line: str, expected_ok: bool = True, **more: Any) -> Any:
        """Send `OPERATION KEY=VALUE ...`, and return the first line of the answer."""
        operation, *pairs = line.split()
        answer = await self.cluster["n1"].ask(op=operation, **dict(pair.split("=") for pair in pairs), **more)
        if answer.get("ok", True) == expected_ok:
            self._add_fields(f"socket {line}", answer)
        return answer

    async def wait_for_nodes(self) -> None:
        while True:
            status = (await self.cluster["n1"].ask(op="status"))["status"]
            if all(node["state"] == "up" for node in status["nodes"].values()):
                return
            await asyncio.sleep(0.05)

    async def wait_for_group(self, state: str, owner: str) -> None:
        def has_arrived() -> bool:
            entries = [self.cluster.entry(machine.name) for machine in self.cluster.machines]
            return self.cluster.owner() == owner and all(entry.state == state for entry in entries)

        await self.cluster.until(has_arrived)

    def _run(self, line: str) -> tuple[int, str]:

        words = [word.format(**self.files) for word in line.split()]
        with redirect_stdout(io.StringIO()) as output, redirect_stderr(io.StringIO()):
            status = run(["--control", self.cluster["n1"].control, *words])
        return status, output.getvalue()

    def _add_fields(self, source: str, answer: Any) -> None:
        self.lists["json"].update(f"{source}: {field}" for field in fields(answer, ""))


async def change_cluster(client: Client) -> None:
    """Run the commands that change something. The group ends up online on n2."""
    await client.cluster.until(client.cluster.owner)
    await client.wait_for_nodes()
    await client.wait_for_group("online", client.cluster.owner())
    await client.command("group offline web --wait")
    await client.wait_for_group("offline", "")
    await client.command("group online web --node n1 --wait")
    await client.wait_for_group("online", "n1")
    await client.command("group move web --node n2 --wait")
    await client.wait_for_group("online", "n2")
    await client.command("group clear web")
    await client.request("request request=online group=web")
    await client.request("explain group=unknown", expected_ok=False)
    await client.command("group move", expected_status=2)
    for begin, end in MAINTENANCE:
        if await client.command(begin):
            await client.request("status")
            await client.command("status")
            await client.command(end)


async def query_cluster(client: Client) -> None:
    for line in QUERY_COMMANDS:
        await client.command(line)
        await client.table(line)
    for line in QUERY_REQUESTS:
        await client.request(line)
    # This configuration is active already, so nothing changes.
    await client.request("apply", source=client.cluster.text())
    # The second release lists a switchover as an incident, and ignores `planned`. Later ones list it only on request.
    await client.request("incidents", planned=True)


def fields(value: Any, path: str) -> Iterator[str]:
    """Yield the path of each field, with the JSON type unless the value is null. Node names become NODE."""
    if isinstance(value, dict):
        for key, item in value.items():
            yield from fields(item, f"{path}.{re.sub(r'^n[123]$', 'NODE', key)}")
    elif isinstance(value, list):
        for item in value:
            yield from fields(item, f"{path}[]")
    if path:
        types = {dict: "object", list: "array", str: "string", bool: "boolean", int: "number", float: "number"}
        yield path if value is None else f"{path} ({types[type(value)]})"
