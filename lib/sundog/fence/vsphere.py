"""Fences a node that is a guest of VMware vSphere, through vCenter or through standalone ESXi hosts.

Every server in `hosts` is asked at the same time. The guest is on if any server shows it running or suspended. It is
off only if every server answers, at least one shows the guest, and all that do show it connected and powered off.
vCenter keeps reporting the last known power state of a guest whose host it has lost, so that state proves nothing.
"""

import contextlib
import queue
import threading
import time
from typing import Annotated, NamedTuple

from sundog.config.fields import AbsPath
from sundog.config.model import FenceLevel
from sundog.config.schema_shapes import ParsedSection
from sundog.fence.parts.device import OFF, ON, Device, FenceFailed, GuestSighting, LoginRefused, NoAnswer, read_password
from sundog.fence.parts.guest import (
    CertificateFile,
    GuestLocked,
    GuestNotFound,
    GuestUuid,
    HypervisorHost,
    Port,
    uuid_spellings,
)
from sundog.fence.parts.https import HttpsServer
from sundog.fence.parts.vsphere_session import ManagedObject, VsphereFault, VsphereSession
from sundog.messages import msg
from sundog.text import clean

TITLE = "guest of VMware vSphere"
EXAMPLE = (
    "{type: vsphere, hosts: [vcenter], uuid: 4214a3c8-7b1e-4f52-9d06-5c2e8f1a7b30, user: "
    "fence@vsphere.local, password_file: /etc/sundog/vsphere, certificate: /etc/sundog/vsphere.pem}"
)
IS_HYPERVISOR = True

_PROPERTIES = ("runtime.powerState", "runtime.connectionState", "runtime.question")
_POWER_OFF_PRIVILEGE = "VirtualMachine.Interact.PowerOff"
#: The key in `Device.memory` of the registration that this device has powered off.
_STOPPED = "stopped"


class Params(NamedTuple):
    hosts: Annotated[tuple[HypervisorHost, ...], "every vCenter or standalone ESXi host that may run the guest"]
    uuid: Annotated[GuestUuid, "the guest's BIOS UUID"]
    user: Annotated[str, "a user who may switch the power"]
    password_file: Annotated[AbsPath, "its password, mode 0600"]
    certificate: Annotated[CertificateFile, "PEM of the servers or of their issuer"]
    port: Annotated[Port, "TCP port"] = Port(443)


class VsphereGuest(NamedTuple):
    """The guest as one server shows it. `question` is the text of a question that blocks it."""

    session: VsphereSession
    reference: ManagedObject
    uuid: str
    power: str
    question: str

    @property
    def has_memory(self) -> bool:
        return self.power != "poweredOff"

    @property
    def location(self) -> str:
        return f"{self.session.server.host} {self.reference.id}"


_ServerAnswer = VsphereGuest | Exception | None


def make_device(level: FenceLevel, node: str, me: str) -> Device:
    return VsphereDevice(level, node)


def identify_device(spec: ParsedSection) -> tuple[str, ...]:
    return (spec.value("uuid").identity, "guest") if "uuid" in spec else ()


def describe_device(params: Params) -> str:
    return f"vsphere {', '.join(params.hosts)}"


class VsphereDevice(Device):
    def __init__(self, level: FenceLevel, node: str) -> None:
        super().__init__(level, node)
        assert isinstance(level.params, Params)
        params = self.params = level.params
        servers = [
            HttpsServer(self.name, host, params.port, params.certificate) for host in dict.fromkeys(params.hosts)
        ]
        self._sessions = [VsphereSession(server, params.user, params.password_file) for server in servers]
        self._has_requested_off = False
        self._stopped_on = ""  # the server on which another node has switched the guest off

    def ready(self) -> None:
        read_password(self.params.password_file)
        self._sessions[0].server.create_tls_context()

    def status(self, timeout_s: float) -> str:
        if not any(guest.has_memory for guest in self._locate(time.monotonic() + timeout_s)):
            return OFF
        if not self._has_requested_off:
            self.memory.pop(_STOPPED, None)  # the guest has booted since, and may move
        return ON

    def guest_uuid(self, timeout_s: float) -> str:
        """Also fails if any server would refuse a power-off, or could not confirm one."""
        deadline = time.monotonic() + timeout_s
        guests = self._ask_servers(deadline, needs_all=True)
        for guest in guests:
            if guest.session.lacks_privilege(guest.reference, _POWER_OFF_PRIVILEGE, deadline):
                raise self._privilege_error(guest.session.server.host, _POWER_OFF_PRIVILEGE)
        return guests[0].uuid

    def off(self, timeout_s: float) -> None:
        deadline = time.monotonic() + timeout_s
        self._has_requested_off = True
        for guest in self._locate(deadline):
            if guest.has_memory:
                self._power_off(guest, deadline)

    def on(self, timeout_s: float) -> None:
        deadline = time.monotonic() + timeout_s
        guests = self._locate(deadline)
        if any(guest.power == "poweredOn" for guest in guests):
            return
        if any(guest.has_memory for guest in guests):
            raise FenceFailed(
                msg(
                    "{name}: {node} is suspended, and would resume with its old memory", name=self.name, node=self.node
                ),
                msg("power the guest off in the vSphere Client"),
            )
        guest = self._choose_guest_to_start(guests)
        try:
            guest.session.run_task("PowerOnVM_Task", guest.reference, deadline)
        except VsphereFault as fault:
            raise self._explain(fault, guest) from None
        self.memory.pop(_STOPPED, None)

    def recall_stop(self, host: str) -> None:
        self._stopped_on = host

    def close(self) -> None:
        """Log out in the background, because a server limits the number of sessions."""
        for session in self._sessions:
            with contextlib.suppress(RuntimeError):  # without a thread, the session expires by itself
                threading.Thread(target=session.log_out, daemon=True, name="vsphere").start()

    def _power_off(self, guest: VsphereGuest, deadline: float) -> None:
        try:
            guest.session.run_task("PowerOffVM_Task", guest.reference, deadline)
        except VsphereFault as fault:
            if fault.kind == "ManagedObjectNotFound" or fault.details.get("existingState") == "poweredOff":
                return  # it has stopped or moved meanwhile, and `status` shows which
            raise self._explain(fault, guest) from None
        except NoAnswer:
            if guest.question:
                raise self._question_error(guest.question) from None
            self.memory[_STOPPED] = guest.location  # the task may still succeed
            raise
        self.memory[_STOPPED] = guest.location

    def _choose_guest_to_start(self, guests: list[VsphereGuest]) -> VsphereGuest:
        """vCenter knows where its guest lives, but an ESXi host keeps the registration of a guest that has left."""
        for guest in guests:
            if guest.location == self.memory.get(_STOPPED) or guest.session.server.host == self._stopped_on:
                return guest
        if len(guests) == 1 and guests[0].session.is_vcenter:
            return guests[0]
        raise FenceFailed(
            msg(
                "{name} has not stopped {node}, so the guest's registration may be stale",
                name=self.name,
                node=self.node,
            ),
            msg("power the guest on in the vSphere Client"),
        )

    def _locate(self, deadline: float) -> list[VsphereGuest]:
        """Return the guest's registrations. If all of them are powered off, no server has another."""
        guests = self._ask_servers(deadline)
        if len(self._sessions) > 1 and not any(guest.has_memory for guest in guests):
            # The target of a migration may have answered before the move, and its source after it.
            return self._ask_servers(deadline)
        return guests

    def _ask_servers(self, deadline: float, needs_all: bool = False) -> list[VsphereGuest]:
        """Return at least one registration. Unless `needs_all`, servers may fail if another shows the guest on."""
        answers = self._collect_answers(deadline, needs_all)
        guests = [answer for answer in answers if isinstance(answer, VsphereGuest)]
        errors = [answer for answer in answers if isinstance(answer, Exception)]
        for error in errors:
            # A refused login that went unreported would be repeated until the account is locked.
            if isinstance(error, LoginRefused) or not isinstance(error, FenceFailed):
                raise error
        if errors and (needs_all or not any(guest.has_memory for guest in guests)):
            raise errors[0]
        if not guests:
            raise GuestNotFound(
                msg(
                    "{name} shows user {user} no guest with the UUID {uuid}",
                    name=self.name,
                    user=self.params.user,
                    uuid=self.params.uuid,
                ),
                msg("compare 'uuid' with 'smbios -t 1' on the node, and check that the user has a role on the guest"),
            )
        return guests

    def _collect_answers(self, deadline: float, needs_all: bool) -> list[_ServerAnswer]:
        """Return each server's answer. Once the guest is found on, slow servers get only a third of the time."""
        early_deadline = deadline - (deadline - time.monotonic()) * 2 / 3
        arrivals: queue.SimpleQueue[tuple[VsphereSession, _ServerAnswer]] = queue.SimpleQueue()

        def ask(session: VsphereSession) -> None:
            try:
                arrivals.put((session, self._read_guest(session, deadline)))
            except Exception as error:  # noqa: BLE001 (the calling thread raises it)
                arrivals.put((session, error))

        answers: dict[VsphereSession, _ServerAnswer] = {}
        for session in self._sessions:
            answers[session] = NoAnswer(
                msg("{name}: {authority} does not answer", name=self.name, authority=session.server.authority),
                msg("check the hypervisor and the network to it"),
            )
            try:
                threading.Thread(target=ask, args=(session,), daemon=True, name="vsphere").start()
            except RuntimeError:  # this host is short of threads
                ask(session)
        wait_until = deadline
        with contextlib.suppress(queue.Empty):
            for _ in self._sessions:
                session, answer = arrivals.get(timeout=max(0.0, wait_until - time.monotonic()))
                answers[session] = answer
                if isinstance(answer, VsphereGuest) and answer.has_memory and not needs_all:
                    wait_until = early_deadline
        self._add_sighting({str(session.server.host): answer for session, answer in answers.items()})
        return list(answers.values())

    def _add_sighting(self, answers: dict[str, _ServerAnswer]) -> None:
        silent = {host for host, answer in answers.items() if isinstance(answer, Exception)}
        guests = {host: answer for host, answer in answers.items() if isinstance(answer, VsphereGuest)}
        running = {host for host, guest in guests.items() if guest.power == "poweredOn"}
        self.sightings.append(GuestSighting(set(answers) - silent, running, set(guests) - running, silent))

    def _read_guest(self, session: VsphereSession, deadline: float) -> VsphereGuest | None:
        """Return the guest, or None if this server does not show it. Raises FenceFailed if its state is uncertain."""
        host = session.server.host
        found = {
            item: uuid for uuid in uuid_spellings(self.params.uuid) for item in session.find_guests(uuid, deadline)
        }
        if not found:
            return None
        if len(found) > 1:
            raise FenceFailed(
                msg(
                    "{name}: {host} has several guests with the UUID {uuid}",
                    name=self.name,
                    host=host,
                    uuid=self.params.uuid,
                ),
                msg("give each copy its own UUID, or give the user a role only on the node's guest"),
                clean(", ".join(sorted(item.id for item in found)), 200),
            )
        reference, uuid = found.popitem()
        values = session.read_properties(reference, _PROPERTIES, deadline)
        texts = {path: value.findtext("text", value.text or "") for path, value in values.items()}
        power, connection, question = (texts.get(path, "") for path in _PROPERTIES)
        if connection != "connected" or power not in ("poweredOn", "suspended", "poweredOff"):
            raise FenceFailed(
                msg(
                    "{name}: {host} does not know whether {node} is running", name=self.name, host=host, node=self.node
                ),
                msg("check the guest's ESXi host and datastore in the vSphere Client"),
                clean(f"connectionState={connection} powerState={power}", 200),
            )
        return VsphereGuest(session, reference, uuid, power, clean(question, 400))

    def _explain(self, fault: VsphereFault, guest: VsphereGuest) -> FenceFailed:
        """Return the error for a failed power operation."""
        host = guest.session.server.host
        if fault.kind == "RestrictedVersion":
            return FenceFailed(
                msg(
                    "{name}: the licence of {host} does not allow power operations through the API",
                    name=self.name,
                    host=host,
                ),
                msg("assign a paid licence, or use another type of fence device"),
                fault.said,
            )
        if fault.kind == "NoPermission":
            return self._privilege_error(host, fault.details.get("privilegeId") or fault.said)
        if fault.kind == "QuestionPending" or guest.question:
            return self._question_error(fault.details.get("text") or guest.question)
        if fault.kind in ("TaskInProgress", "VAppTaskInProgress", "MethodDisabled"):
            return GuestLocked(
                msg(
                    "{name}: another task, such as a backup, a snapshot or a migration, blocks {node}",
                    name=self.name,
                    node=self.node,
                ),
                msg("wait for the task, or cancel it in the vSphere Client"),
                fault.said,
            )
        return fault

    def _privilege_error(self, host: str, privilege: str | None) -> FenceFailed:
        return FenceFailed(
            msg("{name}: user {user} lacks a privilege on {host}", name=self.name, user=self.params.user, host=host),
            msg("grant VirtualMachine.Interact.PowerOff and VirtualMachine.Interact.PowerOn on the guest"),
            privilege,
        )

    def _question_error(self, question: str) -> GuestLocked:
        return GuestLocked(
            msg("{name}: a pending question blocks {node}", name=self.name, node=self.node),
            msg(
                "answer it in the vSphere Client; if the node's groups have moved, choose the answer that "
                "stops the guest"
            ),
            question or None,
        )
