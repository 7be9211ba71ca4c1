"""Fences a guest of libvirt, with virsh over ssh.

libvirt's hosts form no cluster. Each knows only its own definitions, and shows a guest that runs elsewhere as "shut
off". The guest is therefore off only if every host answers, none has its memory, and one has seen it end. A migration
can leave one host after the other was asked, so a second survey must give the same result.
"""

import os
import re
from collections.abc import Callable, Iterable
from functools import partial
from typing import Annotated, NamedTuple, TypeVar

from sundog import runtime
from sundog.config.fields import AbsPath, Field, strangers
from sundog.config.model import FenceLevel
from sundog.config.schema_shapes import ParsedSection
from sundog.errors import ConfigProblem, NoThread, SundogError
from sundog.fence.parts.device import (
    OFF,
    ON,
    Device,
    FenceFailed,
    GuestSighting,
    LoginRefused,
    NoAnswer,
    find_executable,
)
from sundog.fence.parts.guest import GuestNotFound, GuestUuid, HypervisorHost, Port
from sundog.fence.parts.virsh import SSH, LibvirtDomain, Virsh
from sundog.messages import msg
from sundog.net.key_files import require_private_file
from sundog.system.run import Run, run

TITLE = "guest of libvirt"
EXAMPLE = (
    "{type: libvirt, hosts: [kvm1, kvm2], uuid: 4214a3c8-7b1e-4f52-9d06-5c2e8f1a7b30, user: fence, "
    "key_file: /etc/sundog/kvm-key, known_hosts: /etc/sundog/kvm-hosts}"
)
IS_HYPERVISOR = True

#: The reasons for "shut off" which show that the guest ended on this host.
_ENDED = ("shutdown", "destroyed", "crashed", "daemon")
#: The reasons that are evidence of nothing. libvirtd reports "unknown" after its restart, even for a saved guest.
_INCONCLUSIVE = ("unknown", "migrated", "failed")
#: The share of the level's timeout that one survey may take, so that a silent host leaves time to stop the guest.
_SURVEY_SHARE = 1 / 3
#: How often `off` follows a guest that has moved since it was located.
_STOP_PASSES = 3

T = TypeVar("T")


class SshPath(AbsPath):
    """A path that ssh neither splits nor expands."""

    @classmethod
    def objection(cls, text: str) -> str:
        return super().objection(text) or strangers(text, "/-_.+@")


class LibvirtUri(Field):
    kind = msg("a local libvirt URI")
    example = "qemu:///system"

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if re.fullmatch(r"[a-z]+:///(system|session)", text) else msg("it does not name a local driver")


class Params(NamedTuple):
    hosts: Annotated[tuple[HypervisorHost, ...], "every hypervisor on which the guest can run"]
    uuid: Annotated[GuestUuid, "the guest's UUID"]
    user: Annotated[str, "the ssh user on the hypervisors"]
    key_file: Annotated[SshPath, "its private key, without a passphrase, mode 0600"]
    known_hosts: Annotated[SshPath, "a file with the host keys of the hypervisors"]
    port: Annotated[Port, "the ssh port"] = Port(22)
    uri: Annotated[LibvirtUri, "the connection that virsh opens on a hypervisor"] = LibvirtUri("qemu:///system")


def identify_device(spec: ParsedSection) -> tuple[str, ...]:
    return (spec.value("uuid").identity, "libvirt") if "uuid" in spec else ()


def describe_device(params: Params) -> str:
    return f"libvirt {', '.join(params.hosts)}"


def make_device(level: FenceLevel, node: str, me: str) -> Device:
    return LibvirtDevice(level, node)


class DomainSurvey(NamedTuple):
    """The guest on each host that has it, and the errors of the hosts that could not be read."""

    domains: dict[str, LibvirtDomain]
    errors: list[SundogError]

    @property
    def with_memory(self) -> dict[str, LibvirtDomain]:
        return {host: domain for host, domain in self.domains.items() if domain.has_memory}


class LibvirtDevice(Device):
    """`memory` has the `host` on which the guest was stopped, and the `reason` that this host shows afterwards."""

    def __init__(self, level: FenceLevel, node: str, run: Run = run) -> None:
        super().__init__(level, node)
        assert isinstance(level.params, Params)
        self.params = params = level.params
        self._clients: dict[str, Virsh] = {
            str(host): Virsh(host, params.port, params.user, params.key_file, params.known_hosts, params.uri, run)
            for host in params.hosts
        }
        self._last_survey: DomainSurvey | None = None
        self._refusals: dict[str, LoginRefused] = {}
        # What `off` has ended. libvirt keeps no evidence of a transient guest or of a discarded image. This is not in
        # `memory`, because it proves nothing about a later fencing.
        self._ended: dict[str, LibvirtDomain] = {}

    def ready(self) -> None:
        if find_executable(SSH) is None:
            raise FenceFailed(msg("this host has no {ssh}", ssh=SSH), msg("install the OpenSSH client"))
        try:
            require_private_file(self.params.key_file)
        except ConfigProblem as error:
            raise FenceFailed(error.what, error.remedy) from None
        if not os.path.isfile(self.params.known_hosts):
            raise FenceFailed(
                msg("host key file {known_hosts} is missing", known_hosts=self.params.known_hosts),
                msg("store the output of ssh-keyscan there, for example with 'sundog secret set'"),
            )

    def status(self, timeout_s: float) -> str:
        deadline = _now() + timeout_s
        previous = None
        while True:
            survey = self._survey(deadline)
            if survey.with_memory:
                return ON
            error = self._find_obstacle(survey) or self._find_missing_proof(survey)
            if error:
                raise error
            if survey == previous:
                return OFF
            previous = survey

    def guest_uuid(self, timeout_s: float) -> str:
        """Unlike `status` of a running guest, this fails if any host would keep a power-off from being confirmed."""
        survey = self._survey(_now() + timeout_s)
        error = self._find_obstacle(survey)
        if error or not survey.domains:
            raise error or self._not_found()
        return next(iter(survey.domains.values())).uuid

    def off(self, timeout_s: float) -> None:
        deadline = _now() + timeout_s
        survey = self._last_survey or self._survey(deadline)
        for _ in range(_STOP_PASSES):
            targets = survey.with_memory
            self._remember_host(targets)
            errors = self._call_hosts(targets, partial(self._end_guest, targets, deadline))[1]
            if targets and not errors and not self._find_obstacle(survey):
                return
            survey = self._survey(deadline)
            if not survey.with_memory:
                break
        error = errors[0] if errors and survey.with_memory else self._find_obstacle(survey)
        if isinstance(error, NoAnswer):
            # The host has been asked again already. After NoAnswer, the next level would wait for the whole timeout.
            raise FenceFailed(error.what, error.remedy, error.said)
        if error:
            raise error

    def on(self, timeout_s: float) -> None:
        deadline = _now() + timeout_s
        survey = self._survey(deadline)
        if any(domain.is_active for domain in survey.domains.values()):
            return
        if survey.errors:
            raise survey.errors[0]
        host = self.memory.get("host", "")
        domain = survey.domains.get(host)
        if domain is None or domain.reason != self.memory.get("reason") or survey.with_memory:
            raise FenceFailed(
                msg("{name} knows no current definition from which to start {node}", name=self.name, node=self.node),
                msg("start the guest on its hypervisor"),
            )
        self._ended.clear()
        self._clients[host].execute(f"start --force-boot {domain.uuid}", deadline - _now())
        self.memory.pop("host", None)

    def recall_stop(self, host: str) -> None:
        self.memory.update(host=host, reason="destroyed")

    def _survey(self, deadline: float) -> DomainSurvey:
        self.ready()
        timeout_s = min(deadline - _now(), self.level.timeout_s * _SURVEY_SHARE)
        replies, errors = self._call_hosts(self._clients, lambda virsh: virsh.read_domain(self.params.uuid, timeout_s))
        survey = DomainSurvey({host: domain for host, domain in replies.items() if domain}, errors)
        if survey.with_memory and self.memory.get("host") not in survey.with_memory:
            self.memory.pop("host", None)  # the guest has moved, so the remembered definition is stale
        self._last_survey = survey
        self._add_sighting(survey, set(replies))
        return survey

    def _add_sighting(self, survey: DomainSurvey, answered: set[str]) -> None:
        running = {host for host, domain in survey.domains.items() if domain.is_active}
        stopped = {
            host for host, domain in survey.domains.items() if domain.reason in _ENDED or domain.has_managed_save
        }
        # A copy that `off` has just ended is not an old definition, even if a second copy still runs.
        stopped = stopped.difference(running, self._ended) if running else stopped.union(self._ended)
        self.sightings.append(GuestSighting(answered, running, stopped, set(self._clients) - answered))

    def _end_guest(self, targets: dict[str, LibvirtDomain], deadline: float, virsh: Virsh) -> None:
        domain = targets[virsh.host]
        if domain.is_active:
            virsh.execute(f"destroy {domain.uuid}", deadline - _now())
        if domain.has_managed_save:
            virsh.execute(f"managedsave-remove {domain.uuid}", deadline - _now())
        self._ended[virsh.host] = domain

    def _remember_host(self, targets: dict[str, LibvirtDomain]) -> None:
        """Note where the guest may be started again. During a migration, that is the host on which it still runs."""
        running = [host for host, domain in targets.items() if domain.state == "running"]
        active = [host for host, domain in targets.items() if domain.is_active]
        hosts = running or active or list(targets)
        if len(hosts) == 1:
            self.memory.update(host=hosts[0], reason="destroyed" if active else targets[hosts[0]].reason)
        elif hosts:
            self.memory.pop("host", None)

    def _find_obstacle(self, survey: DomainSurvey) -> SundogError | None:
        """Return the reason why the guest could run or resume even after `off`, if there is one."""
        if survey.errors:
            return next((error for error in survey.errors if isinstance(error, LoginRefused)), survey.errors[0])
        for host, domain in survey.domains.items():
            was_discarded = host in self._ended and not self._ended[host].is_active
            if not (domain.has_memory or was_discarded or domain.reason in _ENDED + _INCONCLUSIVE):
                return FenceFailed(
                    msg(
                        "hypervisor {host} shows {node} as '{reason}', so its memory may be restored",
                        host=host,
                        node=self.node,
                        reason=domain.reason,
                    ),
                    msg("delete the saved memory, then boot the guest there or remove that definition"),
                )
        return None

    def _find_missing_proof(self, survey: DomainSurvey) -> FenceFailed | None:
        if self._ended or any(domain.reason in _ENDED for domain in survey.domains.values()):
            return None
        if not survey.domains:
            return self._not_found()
        return GuestNotFound(
            msg("{name} has a definition of {node}, but no record that it has stopped", name=self.name, node=self.node),
            msg(
                "if it is neither saved nor on another hypervisor, start it or run 'sundog fence confirm {node}'",
                node=self.node,
            ),
        )

    def _not_found(self) -> GuestNotFound:
        return GuestNotFound(
            msg("{name} does not find guest {uuid}", name=self.name, uuid=self.params.uuid),
            msg("compare 'uuid' with 'virsh domuuid', and list every hypervisor in 'hosts'"),
        )

    def _call_hosts(self, hosts: Iterable[str], call: Callable[[Virsh], T]) -> tuple[dict[str, T], list[SundogError]]:
        """Call the hosts in parallel, except those that have refused the login. Return the results and the errors."""
        results: dict[str, T] = {}
        failures: dict[str, Exception] = dict(self._refusals)

        def call_host(host: str) -> None:
            try:
                results[host] = call(self._clients[host])
            except Exception as error:  # noqa: BLE001  # handled in the calling thread
                failures[host] = error

        threads = []
        for host in hosts:
            if host not in self._refusals:
                try:
                    threads.append(runtime.current().start_thread(partial(call_host, host), "libvirt"))
                except RuntimeError as error:
                    no_thread = NoThread(error)
                    failures[host] = FenceFailed(no_thread.what, no_thread.remedy, no_thread.said)
        for thread in threads:
            thread.join()
        errors = []
        for host, failure in sorted(failures.items()):
            if not isinstance(failure, SundogError):
                raise failure
            if isinstance(failure, LoginRefused):
                self._refusals[host] = failure
            errors.append(failure)
        return results, errors


def _now() -> float:
    return runtime.current().monotonic()
