"""Fences a node that is a QEMU guest of Proxmox VE, through the API of any host of its Proxmox cluster.

A guest belongs to the host that has its configuration file. The cluster's list of resources names that host, but its
power states are cached, so the state is always read from the guest's own host.

"Stopped" alone proves nothing. A hibernated guest is stopped too, and resumes at its next start. A host that is cut off
from its cluster keeps the files of guests that have been recovered elsewhere, and reports those guests as stopped. A
guest is therefore off only if it has neither a lock nor saved memory, and its host belongs to a cluster with quorum.
"""

import contextlib
import re
import time
from typing import Annotated, Any, NamedTuple
from urllib.parse import quote

from sundog.config.fields import AbsPath, Field, quoted
from sundog.config.model import FenceLevel
from sundog.config.schema_shapes import ParsedSection
from sundog.fence.parts.device import OFF, ON, UNKNOWN, Device, FenceFailed, GuestSighting, LoginRefused, NoAnswer
from sundog.fence.parts.guest import CertificateFile, GuestLocked, GuestNotFound, GuestUuid, HypervisorHost, Port
from sundog.fence.parts.https import HttpsServer, check_certificates, find_fastest
from sundog.fence.parts.proxmox_api import ParameterRefused, ProxmoxApi, read_token_secret
from sundog.messages import msg
from sundog.system._trusted_output import quote_trusted
from sundog.text import clean

TITLE = "guest of Proxmox VE"
EXAMPLE = (
    "{type: proxmox, hosts: [pve1, pve2], vmid: 101, token: 'fence@pve!sundog', password_file: "
    "/etc/sundog/pve, certificate: /etc/sundog/pve.pem}"
)
IS_HYPERVISOR = True

_DEFAULT_PORT = Port(8006)
_TOKEN_SECRET = r"[0-9a-fA-F]{8}-[0-9a-fA-F-]{20,}"
#: How long a test waits for the certificate of a host that may be down.
_HANDSHAKE_TIMEOUT_S = 5.0
_TASK_POLL_INTERVAL_S = 0.2
#: How long Proxmox waits for QEMU to quit before it sends signals. Its default is a minute.
_QUIT_TIMEOUT_S = 3


class VmId(int):
    bounds = (100, 999_999_999)


class TokenId(Field):
    kind = msg("the ID of an API token")
    example = "fence@pve!sundog"

    @classmethod
    def told(cls, text: str) -> str:
        return quoted(re.sub(_TOKEN_SECRET, "…", text))

    @classmethod
    def objection(cls, text: str) -> str:
        if re.search(rf"(^|[=:\s]){_TOKEN_SECRET}\s*$", text):
            return msg("the secret belongs in the file that 'password_file' names")
        is_valid = re.fullmatch(r"(?!PVEAPIToken=)[!-~]+@[\w.-]+![\w.-]+", text, re.ASCII)
        return "" if is_valid else msg("it does not have the form USER@REALM!NAME")


class Params(NamedTuple):
    hosts: Annotated[tuple[HypervisorHost, ...], "hosts of one Proxmox cluster; any of them may be asked"]
    vmid: Annotated[VmId, "the guest's ID"]
    token: Annotated[TokenId, "an API token that may switch the guest's power"]
    password_file: Annotated[AbsPath, "the token's secret, mode 0600"]
    certificate: Annotated[CertificateFile, "PEM of the hosts or of their issuer"]
    port: Annotated[Port, "TCP port"] = _DEFAULT_PORT


def make_device(level: FenceLevel, node: str, me: str) -> Device:
    return ProxmoxDevice(level, node)


def describe_device(params: Params) -> str:
    return f"proxmox {params.vmid}"


def identify_device(spec: ParsedSection) -> tuple[str, ...]:
    """An ID is unique only within one Proxmox cluster, so the hosts are part of the identity."""
    if "vmid" not in spec:
        return ()
    hosts = sorted({str(host.value).lower() for host in spec.value("hosts", ())})
    return (f"proxmox {spec.value('vmid')}", str(spec.value("port", _DEFAULT_PORT)), *hosts)


def get_needed_time_s(params: Params) -> float:
    """The stop of an HA-managed guest waits for the next rounds of two of Proxmox's daemons."""
    return 60.0


class GuestHostOffline(FenceFailed):
    """The guest's host has left its Proxmox cluster. It may be dead, or only cut off."""


class ProxmoxReading(NamedTuple):
    """The state of a guest on `host`, as read through `api`."""

    api: ProxmoxApi
    host: str
    status: str
    lock: str
    is_hibernated: bool = False
    ha_state: str = ""  # empty unless Proxmox HA manages the guest

    @property
    def is_off(self) -> bool:
        return self.status == "stopped" and not self.lock and not self.is_hibernated


class ProxmoxDevice(Device):
    unsaid = msg("run 'qm status' on the guest's host: it must report running or stopped")

    def __init__(self, level: FenceLevel, node: str) -> None:
        super().__init__(level, node)
        assert isinstance(level.params, Params)
        params = self.params = level.params
        self._servers = [HttpsServer(self.name, host, params.port, params.certificate) for host in params.hosts]
        self._preferred = self._servers[0] if len(self._servers) == 1 else None
        self._is_privilege_checked = False
        self._members: set[str] = set()  # of the Proxmox cluster that answered last; empty for a standalone host

    def ready(self) -> None:
        read_token_secret(self.params.password_file)
        self._servers[0].create_tls_context()

    def status(self, timeout_s: float) -> str:
        deadline = time.monotonic() + timeout_s
        guest = self._read(deadline)
        if guest.is_off:
            return OFF
        if guest.status == "running" or guest.is_hibernated:
            self._check_power_privilege(guest.api, _halfway_to(deadline))
            self._check_ha_state(guest)
            return ON
        self._check_switchable(guest)
        return UNKNOWN

    def guest_uuid(self, timeout_s: float) -> str:
        deadline = time.monotonic() + timeout_s
        guest = self._read(deadline)
        for setting in str(self._read_config(guest.api, guest.host, deadline).get("smbios1")).split(","):
            key, _, value = setting.partition("=")
            if key == "uuid" and not GuestUuid.objection(value):
                return value.lower()
        return ""

    def check_servers(self, timeout_s: float) -> None:
        check_certificates(self._servers, time.monotonic() + min(timeout_s, _HANDSHAKE_TIMEOUT_S))

    def off(self, timeout_s: float) -> None:
        deadline = time.monotonic() + timeout_s
        try:
            guest = self._read(deadline)
        except NoAnswer as error:
            # No stop has been requested, so the caller must not wait for one.
            raise FenceFailed(error.what, error.remedy, error.said) from None
        while not guest.is_off:
            # Proxmox's HA manager would accept the stop of a locked guest, and then put it into its error state.
            self._check_switchable(guest)
            self._check_ha_state(guest)
            try:
                self._stop(guest, deadline)
                return
            except (LoginRefused, NoAnswer):
                raise
            except FenceFailed:
                # A migration, a lock or another stop may have overtaken the request.
                before, guest = guest, self._read(deadline)
                if guest.host == before.host and not guest.lock and not guest.is_off:
                    raise

    def on(self, timeout_s: float) -> None:
        deadline = time.monotonic() + timeout_s
        guest = self._read(deadline)
        if guest.is_off:
            self._check_ha_state(guest)
            self._run_task(guest, "start", {}, deadline)
        elif guest.status != "running":
            self._check_switchable(guest)

    def _read(self, deadline: float) -> ProxmoxReading:
        """Read the guest through the first host that can tell. Each host leaves half of the time to the others."""
        preferred = self._preferred or find_fastest(self._servers, _halfway_to(deadline))
        servers = sorted(self._servers, key=lambda server: server != preferred)
        errors = []
        for server in servers:
            api = ProxmoxApi(server, self.params.token, self.params.password_file)
            try:
                guest = self._read_through(api, deadline if server is servers[-1] else _halfway_to(deadline))
            except (LoginRefused, GuestNotFound, GuestHostOffline):
                raise  # the other hosts have the same tokens, guests and members
            except FenceFailed as error:
                errors.append(error)
            else:
                self._preferred = server
                self._add_sighting(guest)
                return guest
        raise next((error for error in errors if not isinstance(error, NoAnswer)), errors[0])

    def _add_sighting(self, guest: ProxmoxReading) -> None:
        """A cluster with quorum answers for all members. Standalone hosts may share a name, so the address counts."""
        location = {guest.host if self._members else str(guest.api.server.host)}
        running = location if guest.status == "running" else set()
        self.sightings.append(GuestSighting(self._members or location, running, location - running, set()))

    def _read_through(self, api: ProxmoxApi, deadline: float) -> ProxmoxReading:
        """Locate the guest and read it. Begin again if it moves meanwhile."""
        host = self._locate(api, deadline)
        while True:
            asked = host
            try:
                guest = self._read_on_host(api, asked, deadline)
            except (LoginRefused, NoAnswer):
                raise
            except FenceFailed:
                host = self._locate(api, deadline)
                if host == asked:
                    raise
                continue
            if guest.is_off:
                host = self._locate(api, deadline)
            if host == asked:
                return guest

    def _read_on_host(self, api: ProxmoxApi, host: str, deadline: float) -> ProxmoxReading:
        guest = self._read_status(api, host, deadline)
        if not guest.is_off:
            return guest
        # Saved memory outlasts 'qm unlock', and only the configuration shows it.
        config = self._read_config(api, host, deadline)
        if "vmstate" in config or "lock" in config:
            return guest._replace(lock=clean(str(config.get("lock", "")), 40), is_hibernated="vmstate" in config)
        # The saved memory is also gone if the guest has just resumed from it.
        return self._read_status(api, host, deadline)

    def _read_status(self, api: ProxmoxApi, host: str, deadline: float) -> ProxmoxReading:
        current = api.get_object(f"{self._guest_path(host)}/status/current", deadline)
        lock = clean(str(current.get("lock", "")), 40)
        ha = current.get("ha")
        ha_state = str(ha.get("state") or "") if isinstance(ha, dict) else ""
        return ProxmoxReading(api, host, str(current.get("status")), lock, lock == "suspended", ha_state)

    def _read_config(self, api: ProxmoxApi, host: str, deadline: float) -> dict[str, Any]:
        """Return the configuration without its pending changes."""
        return api.get_object(f"{self._guest_path(host)}/config?current=1", deadline)

    def _locate(self, api: ProxmoxApi, deadline: float) -> str:
        """Return the name of the guest's host. Raises FenceFailed unless it is a member of a cluster with quorum."""
        online = self._read_online_hosts(api, deadline)
        guests = api.get_list("/cluster/resources?type=vm", deadline)
        vmid = self.params.vmid
        host = next((str(guest.get("node")) for guest in guests if guest.get("id") == f"qemu/{vmid}"), None)
        if host is None:
            raise GuestNotFound(
                msg("{name}: {host} shows no such virtual machine", name=self.name, host=api.server.host),
                msg("check 'vmid', and that both the token and its user have VM.Audit on /vms/{vmid}", vmid=vmid),
            )
        if host not in online:
            raise GuestHostOffline(
                msg(
                    "{name}: the guest's host {host} is offline, but may still run the guest",
                    name=self.name,
                    host=clean(host, 64),
                ),
                msg("if that host has no power, run 'sundog fence confirm {node}'", node=self.node),
            )
        return host

    def _read_online_hosts(self, api: ProxmoxApi, deadline: float) -> list[str]:
        entries = api.get_list("/cluster/status", deadline)
        hosts = [entry for entry in entries if entry.get("type") == "node"]
        # A member that has booted without corosync reports the same status as a standalone host.
        is_standalone = len(entries) == len(hosts) == 1 and not api.get_list("/cluster/config/nodes", deadline)
        if is_standalone and len(self._servers) > 1:
            raise FenceFailed(
                msg(
                    "{name}: {host} is not in a Proxmox cluster, so the ID may mean another guest there",
                    name=self.name,
                    host=api.server.host,
                ),
                msg("list only the guest's own host in 'hosts'"),
            )
        if not is_standalone and not any(entry.get("quorate") == 1 for entry in entries):
            raise FenceFailed(
                msg(
                    "{name}: {host} has no quorum in its Proxmox cluster, so it cannot locate the guest",
                    name=self.name,
                    host=api.server.host,
                ),
                msg("run 'pvecm status' on that host"),
            )
        self._members = set() if is_standalone else {str(host.get("name")) for host in hosts}
        return [str(host.get("name")) for host in hosts if host.get("online") == 1]

    def _check_power_privilege(self, api: ProxmoxApi, deadline: float) -> None:
        """Raise FenceFailed if the token is known to be read-only, so that a test shows it before a failover does."""
        if self._is_privilege_checked:
            return
        path = f"/vms/{self.params.vmid}"
        granted = None
        with contextlib.suppress(FenceFailed):
            granted = api.get_object(f"/access/permissions?path={path}", deadline).get(path)
        if isinstance(granted, dict) and "VM.Audit" in granted and "VM.PowerMgmt" not in granted:
            raise FenceFailed(
                msg(
                    "{name}: token {token} lacks VM.PowerMgmt on {path}",
                    name=self.name,
                    token=self.params.token,
                    path=path,
                ),
                msg("grant it to both the token and its user"),
            )
        self._is_privilege_checked = True

    def _check_switchable(self, guest: ProxmoxReading) -> None:
        """Raise GuestLocked for a lock or saved memory. Only root@pam may override a lock, and not with a token."""
        if guest.is_hibernated:
            raise GuestLocked(
                msg("{name}: the guest is hibernated on {host}, and could resume", name=self.name, host=guest.host),
                msg("discard its memory there: qm set {vmid} --delete vmstate", vmid=self.params.vmid),
            )
        if guest.lock:
            raise GuestLocked(
                msg("{name}: the guest is locked ({lock}) on {host}", name=self.name, lock=guest.lock, host=guest.host),
                msg(
                    "wait for that task or stop it; if none is running, run 'qm unlock {vmid}' there",
                    vmid=self.params.vmid,
                ),
            )

    def _check_ha_state(self, guest: ProxmoxReading) -> None:
        """Raise GuestLocked if Proxmox HA would not switch the guest. A frozen guest's task even reports success."""
        if guest.ha_state == "freeze":
            raise GuestLocked(
                msg("{name}: Proxmox HA has frozen the guest, and does not switch its power", name=self.name),
                msg(
                    "if HA is disarmed, run 'ha-manager crm-command arm-ha'; otherwise start pve-ha-lrm on {host}",
                    host=guest.host,
                ),
            )
        if guest.ha_state == "error":
            raise GuestLocked(
                msg(
                    "{name}: Proxmox HA has the guest in the state error, and does not switch its power", name=self.name
                ),
                msg(
                    "run 'ha-manager remove vm:{vmid}', which does not stop the guest, and add the guest again",
                    vmid=self.params.vmid,
                ),
            )

    def _stop(self, guest: ProxmoxReading, deadline: float) -> None:
        """Stop the guest. A pending shutdown would block that, so Proxmox aborts it if the token may."""
        form = {"timeout": _QUIT_TIMEOUT_S}
        try:
            self._run_task(guest, "stop", {**form, "overrule-shutdown": 1}, deadline)
        except ParameterRefused:  # an older version, or a guest under Proxmox HA
            self._run_task(guest, "stop", form, deadline)

    def _run_task(self, guest: ProxmoxReading, action: str, form: dict[str, int], deadline: float) -> None:
        """Start a task, and raise FenceFailed if it fails within half of the time.

        The other half is left for reading the state, because a task may hang in its cleanup after the guest has ended.
        """
        task_id = guest.api.start_task(f"{self._guest_path(guest.host)}/status/{action}", form, deadline)
        path = f"/nodes/{quote(guest.host, safe='')}/tasks/{quote(task_id, safe='')}/status"
        wait_until = _halfway_to(deadline)
        while True:
            try:
                task = guest.api.get_object(path, wait_until)
            except FenceFailed:
                return  # the guest's state will show the outcome
            if task.get("status") != "running":
                break
            time.sleep(_TASK_POLL_INTERVAL_S)
        outcome = str(task.get("exitstatus"))
        if not re.fullmatch(r"OK|WARNINGS: \d+", outcome):
            raise FenceFailed(
                msg("{name}: the task '{action}' failed on {host}", name=self.name, action=action, host=guest.host),
                msg("see the guest's task history in Proxmox"),
                quote_trusted(outcome, 300),
            )

    def _guest_path(self, host: str) -> str:
        return f"/nodes/{quote(host, safe='')}/qemu/{self.params.vmid}"


def _halfway_to(deadline: float) -> float:
    return (time.monotonic() + deadline) / 2
