"""A Pacemaker cluster without daemons, and an agent for it.

Pacemaker's real commands work on a file (CIB_file), and `crm_simulate` takes the part of the controller. Only the
commands that need a daemon are answered here.
"""

import asyncio
import os
import subprocess
import threading
import time
from contextlib import contextmanager, suppress
from pathlib import Path
from xml.etree import ElementTree

from sundog.control.client import Control
from sundog.pacemaker.agent import PacemakerAgent
from sundog.pacemaker.main import serve
from sundog.pacemaker.settings import SettingsReader
from sundog.pacemaker.tools import PacemakerTools
from sundog.system.run import CommandResult
from unit.replies import reply_errors


def meta(owner, **values):
    pairs = "".join(
        f'<nvpair id="{owner}-{key}" name="{key.replace("_", "-")}" value="{value}"/>' for key, value in values.items()
    )
    return f'<meta_attributes id="{owner}-meta">{pairs}</meta_attributes>' if values else ""


def dummy(name, agent="Dummy", on_fail="restart", **values):
    monitor = f'<op id="{name}-monitor" name="monitor" interval="10s" on-fail="{on_fail}"/>'
    head = f'<primitive id="{name}" class="ocf" provider="pacemaker" type="{agent}">'
    return f"{head}{meta(name, **values)}<operations>{monitor}</operations></primitive>"


def group(name, *members, **values):
    return f'<group id="{name}">{meta(name, **values)}{"".join(members)}</group>'


def location(resource, node, score):
    return f'<rsc_location id="{resource}-{node}" rsc="{resource}" node="{node}" score="{score}"/>'


WEB = group("web", dummy("data"), dummy("app"))
FENCE = '<primitive id="fence" class="stonith" type="fence_dummy"/>'


class OfflineCluster:
    """A cluster with its nodes up and its resources started. `edits` maps a command to a filter of its result."""

    def __init__(
        self, directory, resources=WEB, constraints="", nodes=("n1", "n2"), stickiness=100, fencing=False, remotes=()
    ):
        self.directory = Path(directory)
        self.path = self.directory / "cib.xml"
        self.edits = {}
        self.controller_state = "S_IDLE"
        self._lock = threading.Lock()
        entries = "".join(f'<node id="{number}" uname="{name}"/>' for number, name in enumerate(nodes, 1))
        # crm_simulate would take a node without these entries for a member.
        entries += "".join(f'<node id="{name}" uname="{name}" type="remote"/>' for name in remotes)
        states = "".join(
            f'<node_state id="{name}" uname="{name}" remote_node="true" in_ccm="true"/>' for name in remotes
        )
        self.path.write_text(
            '<cib validate-with="pacemaker-3.7" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="1">'
            '<configuration><crm_config><cluster_property_set id="cib-bootstrap-options">'
            f'<nvpair id="fencing" name="stonith-enabled" value="{str(fencing).lower()}"/>'
            f"</cluster_property_set></crm_config><nodes>{entries}</nodes>"
            f"<resources>{resources}</resources><constraints>{constraints}</constraints>"
            f"<rsc_defaults>{meta('defaults', resource_stickiness=stickiness)}</rsc_defaults>"
            f"</configuration><status>{states}</status></cib>"
        )
        self.settle(*(f"--node-up={name}" for name in nodes))

    def run(self, argv, timeout_s=0.0, input=None):
        name = os.path.basename(argv[0])
        replies = {"crm_node": "n1\n", "crmadmin": f"Status of crmd@n1: {self.controller_state} (ok)\n"}
        if name in replies or name == "corosync-quorumtool":
            result = CommandResult(tuple(argv), 0, replies.get(name, ""), "", False, 0.0)
        else:
            environment = {"CIB_file": str(self.path), "CIB_shadow_dir": str(self.directory), "LC_ALL": "C"}
            with self._lock:
                done = subprocess.run(argv, env=environment, input=input or "", capture_output=True, text=True)
            result = CommandResult(tuple(argv), done.returncode, done.stdout, done.stderr, False, 0.0)
        return self.edits[name](result) if name in self.edits else result

    def call(self, name, *arguments):
        result = self.run([f"/usr/sbin/{name}", *arguments])
        assert result.ok, result.said
        return result.out

    def settle(self, *events):
        """Inject these events of crm_simulate, and carry out the transition that follows."""
        self._simulate("--simulate", *events)

    def inject(self, *events):
        """Inject events to which the cluster has not reacted yet."""
        self._simulate(*events, output="--save-input")

    def _simulate(self, *options, output="--save-output"):
        later = self.directory / "later.xml"
        self.call("crm_simulate", f"--xml-file={self.path}", "--quiet", f"{output}={later}", *options)
        with self._lock:
            later.replace(self.path)

    @contextmanager
    def editing(self):
        """Yield the root of the CIB, and store it afterwards."""
        with self._lock:
            tree = ElementTree.parse(self.path)
            yield tree.getroot()
            tree.write(self.path)

    def constraints(self):
        with self._lock:
            return [one.get("id") for one in ElementTree.parse(self.path).iterfind("configuration/constraints/*")]

    def replace_in_status(self, old, new):
        """Make crm_mon print `new` in place of `old`."""

        def edit(result):
            assert "--version" in result.argv or old in result.out
            return result._replace(out=result.out.replace(old, new))

        self.edits["crm_mon"] = edit


class RunningAgent:
    """An agent in a thread of this process. `control` is a client of its socket."""

    def __init__(self, cluster, settings):
        self.cluster = cluster
        self.settings = cluster.directory / "pacemaker.yaml"
        self.settings.write_text(settings)
        self.control = Control(str(cluster.directory / "control"), 120.0, message_ids=True)
        self._ready = threading.Event()
        self._thread = threading.Thread(target=lambda: asyncio.run(self._serve()), daemon=True)
        self._thread.start()
        self._ready.wait()

    async def _serve(self):
        self._task = asyncio.current_task()
        try:
            tools = PacemakerTools(self.cluster.run)
            self.agent = PacemakerAgent(tools, SettingsReader(str(self.settings)), str(self.cluster.directory))
            with suppress(asyncio.CancelledError):
                await serve(self.agent, self.control.path, self._ready.set)
        finally:
            self._ready.set()

    def stop(self):
        while self._thread.is_alive():  # Before Python 3.12, wait_for may lose a cancellation.
            with suppress(RuntimeError):
                self.agent.loop.call_soon_threadsafe(self._task.cancel)
            self._thread.join(1.0)

    def ask(self, op, **fields):
        """Send a request, and check the reply against its declared type."""
        reply = self.control.ask(op=op, **fields)
        assert reply_errors(op, reply) == []
        return reply

    def request(self, request, group="web", node="", **more):
        return self.ask("request", request=request, group=group, node=node, **more)

    def status(self):
        """Return the status after a complete new reading."""

        async def read():
            async with self.agent._read_lock:
                self.agent._reader._last = None
            await self.agent.refresh()

        asyncio.run_coroutine_threadsafe(read(), self.agent.loop).result()
        return self.ask("status")["status"]

    def problems(self):
        return [(one["code"], one["subject"]["name"]) for one in self.status()["problems"]]

    def codes(self):
        return [entry["code"] for entry in self.ask("journal", lines=1000)["entries"]]

    def until(self, claim):
        deadline = time.monotonic() + 60
        while not claim():
            assert time.monotonic() < deadline, self.codes()
            self.agent.loop.call_soon_threadsafe(self.agent.wake)
            time.sleep(0.05)


@contextmanager
def running_agent(cluster, settings="cluster: legacy\n"):
    agent = RunningAgent(cluster, settings)
    try:
        yield agent
    finally:
        agent.stop()
