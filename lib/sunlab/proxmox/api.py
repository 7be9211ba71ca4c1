"""The paths below /api2/json of an imitated Proxmox VE host, with their parameters and privileges."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from sunlab.proxmox.cluster import USER, PveCluster, PveError, PveGuest

_NODE = "/nodes/([^/]+)"
_GUEST = _NODE + r"/qemu/(\d+)"


@dataclass
class PveRequest:
    """An authenticated request that `host` has received."""

    cluster: PveCluster
    host: str
    login: str
    params: dict[str, str]

    def answer(self, request: str) -> Any:
        """Return the data for "METHOD PATH". Raises PveError."""
        routes: list[tuple[str, tuple[str, ...], Callable[..., Any]]] = [
            ("GET /access/permissions", ("path",), self._permissions),
            ("GET /cluster/status", (), self._cluster_status),
            ("GET /cluster/config/nodes", (), self._configured_hosts),
            ("GET /cluster/resources", ("type",), self._resources),
            ("GET /nodes", (), lambda: [{"node": host, "type": "node"} for host in self.cluster.hosts]),
            (f"GET {_NODE}/qemu", (), self._guest_list),
            (f"GET {_NODE}/tasks/([^/]+)/status", (), self._task_status),
            (f"GET {_GUEST}/config", ("current",), self._config),
            (f"GET {_GUEST}/status/current", (), self._guest_status),
            (f"POST {_GUEST}/status/(start)", ("timeout", "skiplock"), self._switch),
            (f"POST {_GUEST}/status/(stop)", self.cluster.stop_parameters, self._switch),
        ]
        for pattern, known, handle in routes:
            match = re.fullmatch(pattern, request)
            if match is None:
                continue
            if match.groups() and match[1] in self.cluster.dead:
                self.cluster.wait(30)
                raise PveError("Connection timed out", 595)
            for name in self.params:
                if name not in known:
                    raise _parameter_error(name, "property is not defined in schema")
            return handle(*match.groups())
        raise PveError(f"Method '{request}' not implemented", 501)

    def _privileges(self, path: str) -> set[str]:
        granted = self.cluster.privileges[self.login] & self.cluster.privileges[USER]
        return {privilege for where, privilege in granted if where == path}

    def _require(self, path: str, privilege: str) -> None:
        if privilege not in self._privileges(path):
            raise PveError(f"Permission check failed ({path}, {privilege})", 403)

    def _visible_guests(self, host: str) -> dict[int, PveGuest]:
        guests = self.cluster.guests_seen_by(host)
        return {vmid: guest for vmid, guest in guests.items() if "VM.Audit" in self._privileges(f"/vms/{vmid}")}

    def _permissions(self) -> dict[str, Any]:
        path = self.params.get("path", "/")
        return {path: dict.fromkeys(self._privileges(path), 0)}  # the value says whether the privilege propagates

    def _cluster_status(self) -> list[dict[str, Any]]:
        self._require("/", "Sys.Audit")
        members = self.cluster.members_seen_by(self.host)
        hosts = [
            {"type": "node", "name": host, "online": int(host in members), "local": int(host == self.host)}
            for host in self.cluster.hosts
        ]
        if len(hosts) == 1 or self.host in self.cluster.without_corosync:
            return [{"type": "node", "name": self.host, "online": 1, "local": 1}]
        return [{"type": "cluster", "name": "lab", "quorate": int(self.cluster.has_quorum(self.host))}, *hosts]

    def _configured_hosts(self) -> list[dict[str, Any]]:
        self._require("/", "Sys.Audit")
        hosts = self.cluster.hosts
        return [{"node": host, "name": host} for host in hosts] if len(hosts) > 1 else []

    def _resources(self) -> list[dict[str, Any]]:
        return [
            {"id": f"qemu/{vmid}", "type": "qemu", "vmid": vmid, "node": guest.host, "status": guest.cached_status}
            for vmid, guest in self._visible_guests(self.host).items()
        ]

    def _guest_list(self, host: str) -> list[dict[str, Any]]:
        guests = self._visible_guests(host)
        return [self._guest_status(host, str(vmid)) for vmid, guest in guests.items() if guest.host == host]

    def _guest_status(self, host: str, vmid: str) -> dict[str, Any]:
        self._require(f"/vms/{vmid}", "VM.Audit")
        guest = self.cluster.load_guest(host, int(vmid))
        status = "running" if guest.is_running() else "stopped"
        return _without_empty(
            vmid=int(vmid),
            name=f"vm{vmid}",
            status=status,
            qmpstatus="paused" if guest.is_paused else status,
            lock=guest.lock,
            ha={"managed": 1, "state": guest.ha_state} if guest.ha_state else {"managed": 0},
        )

    def _config(self, host: str, vmid: str) -> dict[str, Any]:
        self._require(f"/vms/{vmid}", "VM.Audit")
        guest = self.cluster.load_guest(host, int(vmid))
        uuid = guest.uuid if self.params.get("current") == "1" else guest.pending_uuid or guest.uuid
        return _without_empty(
            name=f"vm{vmid}",
            smbios1=uuid and f"base64=1,serial=bGFiMQ==,uuid={uuid}",
            lock=guest.lock,
            vmstate=guest.has_saved_memory and f"local:vm-{vmid}-state-suspend",
        )

    def _switch(self, host: str, vmid: str, action: str) -> str:
        self._require(f"/vms/{vmid}", "VM.PowerMgmt")
        if self.params.get("skiplock", "0") != "0":
            raise _parameter_error("skiplock", "Only root may use this option.")
        guest = self.cluster.guests.get(int(vmid))
        if guest and self.params.get("overrule-shutdown") == "1":
            if guest.ha_state:
                raise _parameter_error("overrule-shutdown", "Not applicable for HA resources.")
            if "Sys.Modify" in self._privileges(f"/nodes/{host}"):
                guest.is_shutting_down = False
        return self.cluster.start_task(host, int(vmid), action, self.login)

    def _task_status(self, host: str, task_id: str) -> dict[str, Any]:
        if task_id not in self.cluster.tasks or not task_id.startswith(f"UPID:{host}:"):
            raise _parameter_error("upid", "no such task")
        if not task_id.endswith(f":{self.login}:"):
            self._require(f"/nodes/{host}", "Sys.Audit")
        outcome = self.cluster.tasks[task_id]
        return _without_empty(upid=task_id, status="stopped" if outcome else "running", exitstatus=outcome)


def _parameter_error(name: str, problem: str) -> PveError:
    return PveError("Parameter verification failed.", 400, {name: problem})


def _without_empty(**fields: Any) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value}
