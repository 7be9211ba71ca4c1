"""Hosts that run the lab's stmfadm and itadm in this process, on volumes in memory."""

import contextlib
import io
import os
import threading
from collections.abc import Callable, Sequence
from pathlib import Path

import pytest

from sundog.kinds import Permit
from sundog.resource import iscsi_target
from sundog.resource.parts.iscsi import run_state, settings
from sundog.solaris.host import Host
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.system.run import CommandResult
from sunlab.commands import itadm, stmfadm
from sunlab.net import tcp_connections
from sunlab.smf.configd.properties import quote_for_shell
from sunlab.storage import comstar, volumes
from unit.scripted import Answer

IQN = "iqn.2026-01.com.example:shop"
ANN = "iqn.2026-01.com.example:ann"
LUN = "sundog:lun"


def listed(*names: str, **keys) -> iscsi_target.Params:
    return iscsi_target.Params(IQN, tuple(settings.VolumeName(f"tank/{name}") for name in names), **keys)


def below(**keys) -> iscsi_target.Params:
    return iscsi_target.Params(IQN, volumes_below=settings.VolumeTree("tank/vms"), **keys)


class ComstarHost(Host):
    """The host that has the pool. `answers` override commands by prefix, each until its list is used up."""

    def __init__(self, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(self._run)
        self._folder = folder
        self._monkeypatch = monkeypatch
        self._boots = 0
        self._lock = threading.Lock()  # the output is captured globally
        self.volumes: dict[str, dict[str, str]] = {}
        self.guids: dict[str, str] = {}
        self.known: dict[str, str] = {}
        self.asked: list[str] = []
        self.answers: dict[str, list[Answer]] = {}
        self.service_state = "online"
        monkeypatch.setattr(os, "geteuid", lambda: 0)
        monkeypatch.setattr(volumes, "properties", lambda name: self.volumes.get(name, {}))
        monkeypatch.setattr(volumes, "set_property", self._set_property)
        monkeypatch.setattr(tcp_connections, "has_dead_connection", lambda port: False)
        monkeypatch.setattr(iscsi_target, "RETRY_DELAYS_S", (0.0, 0.0))
        self.boot("n1")

    def boot(self, node: str) -> None:
        """Crash the present node, and go on with a freshly booted one, which has its stored configuration."""
        self._boots += 1
        memory = self._folder / f"boot{self._boots}"
        memory.mkdir()
        self._monkeypatch.setattr(run_state, "DIRECTORY", str(memory))
        for name, path in {"STORE": self._folder / node, "RUN": memory, "OPEN": memory / "open"}.items():
            self._monkeypatch.setattr(comstar, name, str(path))
        for service in ("stmf", "iscsi"):
            self.sh(f"stmfadm sunlab-method {service} start")

    def _set_property(self, name: str, prop: str, value: str) -> tuple[int, str]:
        self.volumes[name][prop] = value
        return 0, ""

    def _run(self, argv: Sequence[str], *, timeout_s: float, input: str | None = None) -> CommandResult:
        program = os.path.basename(argv[0])
        line = " ".join([program, *argv[1:]])
        self.asked.append(line)
        with self._lock:
            queue = next((queue for prefix, queue in self.answers.items() if queue and line.startswith(prefix)), None)
            answer = queue.pop(0) if queue else self._answer(program, list(argv[1:]))
        return CommandResult(tuple(argv), *answer, answer[0] == -9, 0.0)

    def _answer(self, program: str, arguments: list[str]) -> Answer:
        if program == "zfs":
            return 0, "".join(f"{line}\n" for line in self._zfs(*arguments)), ""
        if program == "svcs":
            return 0, "".join(f"{self.service_state} - {fmri}\n" for fmri in iscsi_target.SERVICES), ""
        if program == "svcprop" and arguments[-1] == comstar.SERVICE:
            return 0, "".join(self._list_properties(arguments[1:-1:2])), ""
        if program in ("svcprop", "ctstat", "netstat"):
            return 0, "", ""
        main: Callable[[list[str]], int] = {"stmfadm": stmfadm.main, "itadm": itadm.main}[program]
        with contextlib.redirect_stdout(io.StringIO()) as out, contextlib.redirect_stderr(io.StringIO()) as err:
            return main(arguments), out.getvalue(), err.getvalue()

    def _list_properties(self, names: list[str]) -> list[str]:
        groups = comstar.read_property_groups()
        return [
            f"{name}/{prop} {kind} {quote_for_shell(value)}\n"
            for name in names or groups
            for prop, (kind, value) in groups.get(name, {}).items()
        ]

    def _zfs(self, verb: str, *words: str) -> list[str]:
        if verb == "list":
            return [name for name in sorted(self.volumes) if any(is_in_tree(name, top) for top in words[6:])]
        if verb == "set":
            for name in words[1:]:
                self._set_property(name, *words[0].split("=", 1))
            return []
        rows = []
        for name in words[4:]:
            own = self.volumes[name]
            lun = (own[LUN], "local") if LUN in own else ("9", "inherited from tank")
            for prop, (value, source) in {LUN: lun, "sync": (own.get("sync", "standard"), "local")}.items():
                row = {"name": name, "property": prop, "value": value, "source": source}
                rows.append("\t".join(row[field] for field in words[2].split(",")))
        return rows

    def sh(self, line: str) -> str:
        result = self.run(line.split(), timeout_s=1)
        assert result.ok, result.err
        return result.out

    def create(self, name: str, view: str | None = None, lun: str = "") -> str:
        """Create a volume of tank with its unit, and perhaps a view with these options. Return the GUID."""
        self.volumes[f"tank/{name}"] = {volumes.SIZE: "8192", **({LUN: lun} if lun else {})}
        guid = self.guids[name] = self.sh(f"stmfadm create-lu /dev/zvol/rdsk/tank/{name}").split()[-1]
        if view is not None:
            self.sh(f"stmfadm add-view {view} {guid}")
        return guid

    def start(self, params: iscsi_target.Params) -> None:
        iscsi_target.start(self, params, Permit(1, False, "", self.known))
        self.known = {**iscsi_target.read_identities(self, params), **self.known}

    def check(self, params: iscsi_target.Params) -> str:
        """Run a health check with the work after it, and return the warning of the next one."""
        assert iscsi_target.probe(self, params).condition.value == "online"
        iscsi_target.maintain_resource(self, params)
        self.known = {**iscsi_target.read_identities(self, params), **self.known}
        return iscsi_target.probe(self, params).warning

    def fail_over(self, params: iscsi_target.Params, node: str = "n2") -> None:
        self.boot(node)
        self.start(params)

    def views(self) -> list[tuple[int, str, str, str]]:
        """Return the LUN, volume, host group and target group of each view. An unregistered unit has no volume."""
        with comstar.Comstar() as state:
            names = {guid: device.split("/", 5)[5] for guid, (device, _) in state.kernel.units.items()}
            stored = state.stored.views
        return sorted((lun, names.get(guid, ""), hg, tg) for guid in stored for hg, tg, lun in stored[guid].values())

    def luns(self) -> dict[int, str]:
        return {lun: name for lun, name, _, _ in self.views()}

    def take_changes(self) -> list[str]:
        """Return the commands since the last call that have changed something."""
        lines = [line for line in self.asked if line.split()[0] in ("stmfadm", "itadm", "zfs")]
        self.asked.clear()
        return [line for line in lines if not line.split()[1].startswith(("list", "get"))]
