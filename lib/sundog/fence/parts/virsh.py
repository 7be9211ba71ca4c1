"""Runs virsh on a hypervisor through this node's OpenSSH client, and parses its output.

Operators restrict the key to exactly these commands (docs/reference/fence-libvirt.md). A new or changed command would
therefore break fencing at an upgrade.
"""

import re
from typing import NamedTuple

from sundog.fence.parts.device import FenceFailed, LoginRefused, NoAnswer
from sundog.fence.parts.guest import GuestLocked, uuid_spellings
from sundog.messages import msg
from sundog.system._trusted_output import quote_trusted_last_line
from sundog.system.run import CommandResult, Run

SSH = "/usr/bin/ssh"
_SSH_FAILED = 255
_SSH_OPTIONS = (
    "BatchMode=yes",
    "StrictHostKeyChecking=yes",
    "GlobalKnownHostsFile=/dev/null",
    "UpdateHostKeys=no",
    "CheckHostIP=no",
    "IdentitiesOnly=yes",
    "PreferredAuthentications=publickey",
    "LogLevel=ERROR",
    # On Solaris this is on by default, so a login could wait for Kerberos. Unpatched OpenSSH lacks the option.
    "IgnoreUnknown=GSSAPIKeyExchange",
    "GSSAPIKeyExchange=no",
)
_SHUT_OFF = "shut off"
_STATES = (_SHUT_OFF, "running", "idle", "paused", "in shutdown", "crashed", "pmsuspended")


class LibvirtDomain(NamedTuple):
    """A guest as one hypervisor shows it. `state` and `reason` are the words of `virsh domstate --reason`."""

    uuid: str
    state: str
    reason: str
    has_managed_save: bool

    @property
    def is_active(self) -> bool:
        return self.state != _SHUT_OFF

    @property
    def has_memory(self) -> bool:
        return self.is_active or self.has_managed_save


class Virsh(NamedTuple):
    """The client for one hypervisor. Each call logs in once, and raises FenceFailed or CommandNotRun."""

    host: str
    port: int
    user: str
    key_file: str
    known_hosts: str
    uri: str
    run: Run

    def read_domain(self, uuid: str, timeout_s: float) -> LibvirtDomain | None:
        """Return the guest that has this UUID in either byte order, or None if the hypervisor has no such guest."""
        spellings = sorted(set(uuid_spellings(uuid)))
        queries = [f"{verb} {spelling}" for spelling in spellings for verb in ("domstate --reason", "dominfo")]
        # A failed lookup does not say why it failed, so only the list proves absence. It comes last, because virsh
        # exits with the status of its last command. The URI distinguishes an empty list from a login that ran nothing.
        result = self.execute(";".join(["uri", *queries, "list --all --uuid"]), timeout_s)
        lines = [" ".join(line.split()) for line in result.out.splitlines()]
        states = re.findall(rf"^({'|'.join(_STATES)}) \((.+)\)$", result.out, re.MULTILINE)
        shown = [spelling for spelling in spellings if spelling in result.out]
        if self.uri in lines:
            if not shown and not states:
                return None
            if len(shown) == len(states) == 1:
                state, reason = states[0]
                is_saved = "Managed save: yes" in lines
                is_complete = f"State: {state}" in lines and (is_saved or "Managed save: no" in lines)
                if state != _SHUT_OFF or is_complete:
                    return LibvirtDomain(shown[0], state, reason, is_saved)
        raise FenceFailed(
            msg("hypervisor {host} does not report a clear state of guest {uuid}", host=self.host, uuid=uuid),
            msg("check that the key's forced command allows this guest and uses {uri}", uri=self.uri),
        )

    def execute(self, commands: str, timeout_s: float) -> CommandResult:
        """Run virsh commands that are separated by semicolons and contain no quotes."""
        argv = [SSH, "-F", "/dev/null", "-T", "-i", self.key_file, "-l", self.user, "-p", str(self.port)]
        for option in (*_SSH_OPTIONS, f"UserKnownHostsFile={self.known_hosts}"):
            argv += ["-o", option]
        argv += ["--", self.host, f"env LC_ALL=C virsh -c {self.uri} '{commands}'"]
        result = self.run(argv, timeout_s=timeout_s)
        if not result.ok:
            raise self._to_error(result)
        return result

    def _to_error(self, result: CommandResult) -> FenceFailed:
        output = quote_trusted_last_line(result) or None
        if result.rc == _SSH_FAILED and "Host key verification failed" in result.err:
            return FenceFailed(
                msg(
                    "the host key of hypervisor {host} is not in {known_hosts}, or has changed",
                    host=self.host,
                    known_hosts=self.known_hosts,
                ),
                msg("compare that file with the public keys in /etc/ssh on the hypervisor"),
                output,
            )
        if result.rc == _SSH_FAILED and f'Load key "{self.key_file}"' in result.err:
            return LoginRefused(
                msg("ssh cannot read a private key from {key_file}", key_file=self.key_file),
                msg(
                    "store the private key in OpenSSH's format with 'sundog secret set', which also repairs "
                    "line endings"
                ),
            )
        if result.rc == _SSH_FAILED and "Permission denied (" in result.err:
            return LoginRefused(
                msg(
                    "hypervisor {host} rejects user {user} or the key in {key_file}",
                    host=self.host,
                    user=self.user,
                    key_file=self.key_file,
                ),
                msg("add the public key to that user's authorized_keys; the key must have no passphrase"),
                output,
            )
        if result.timed_out or result.rc == _SSH_FAILED:
            return NoAnswer(
                msg("hypervisor {host} does not answer", host=self.host),
                msg("check its sshd and libvirtd; keep it in 'hosts' while a node may run or be saved there"),
                output,
            )
        if "cannot acquire state change lock" in result.err:
            return GuestLocked(
                msg("a job on hypervisor {host} locks the guest", host=self.host),
                msg("run 'virsh domjobinfo' there to see the job"),
                output,
            )
        return FenceFailed(
            msg("virsh failed on hypervisor {host}", host=self.host),
            msg("check that libvirtd runs there, and that user {user} may manage the guest", user=self.user),
            output,
        )
