"""Finds and signals the processes of an SMF instance through its process contracts (contract(5)).

ctstat(1) reports the instance of each contract, whichever session or process group its members have created. It does so
even after svc.startd has abandoned the contract, which happens after a failed start and on `svcadm mark -I
maintenance`. A new contract inherits the instance from its creator, so the processes that a method starts through
zlogin(1) are found too, although svc.startd neither watches nor signals them.

A restarter puts the name of the method into a contract's `aux`, as any user can for a contract of their own. The name
counts only if the contract's instance was set and not inherited, which takes a privilege (contract/process.c).
"""

import re
import signal
import sys
from collections.abc import Collection, Mapping, Sequence
from functools import lru_cache
from typing import NamedTuple

from sundog.directories import PRIVATE, RUN
from sundog.fmris import split_fmri
from sundog.platforms.processes import STOPPED as STOPPED
from sundog.platforms.processes import ProcessStuck as ProcessStuck
from sundog.platforms.processes import ProcessTracker, send_signal
from sundog.platforms.processes import describe_stopped as describe_stopped
from sundog.system._answers import require_rows
from sundog.system.run import CommandFailed, Run

CTSTAT = "/usr/bin/ctstat"
PS = "/usr/bin/ps"
QUERY_TIMEOUT_S = 20.0
_EXEC_INSTANCES = "svc:/system/sundog/resource/exec:"
#: The start of an `exec` resource records the ID of its zone here (resource/parts/exec_environment.py).
_EXEC_DIRECTORY = f"{RUN}/{PRIVATE}/exec"
_NUMBER = re.compile("[0-9]{1,10}")


class Contract(NamedTuple):
    in_other_zone: bool  # True if the contract was created in another zone, which that of zlogin is not
    fmri: str
    members: tuple[int, ...]
    method: str = ""  # the method that created the contract: "start", "stop"
    number: int = 0
    zone_id: int = 0

    def belongs_to(self, fmri: str, zone_id: int = 0) -> bool:
        """Return whether the contract is of that zone's instance. A command may create further contracts in a zone."""
        return self.fmri == fmri and (self.zone_id == zone_id or self.zone_id == _read_exec_zone_id(fmri))


def _read_exec_zone_id(fmri: str) -> int | None:
    """Return the zone of an `exec` resource. The root of any other zone can give a contract the same FMRI."""
    if not fmri.startswith(_EXEC_INSTANCES):
        return None
    _, group, resource = split_fmri(fmri)
    try:
        with open(f"{_EXEC_DIRECTORY}/{group}.{resource}.zone-id", encoding="ascii") as file:
            return int(file.read())
    except (OSError, ValueError):
        return None


def continue_stopped(run: Run, fmris: Collection[str], zone_id: int = 0) -> None:
    """Send SIGCONT to the processes of these instances, because a stopped process does not act on SIGTERM.

    Raises CommandFailed.
    """
    for contract in list_contracts(run):
        if contract.fmri in fmris and contract.belongs_to(contract.fmri, zone_id):
            for pid in contract.members:
                send_signal(pid, signal.SIGCONT)


def list_members(run: Run, fmri: str, zone_id: int = 0) -> list[int]:
    """Return the pids in all contracts of an instance. Raises CommandFailed."""
    return [pid for contract in list_contracts(run) if contract.belongs_to(fmri, zone_id) for pid in contract.members]


def instances_by_pid(run: Run) -> dict[int, str]:
    """Map each pid to the instance whose methods started it, or to "" in another zone. Raises CommandFailed."""
    return {
        pid: "" if contract.in_other_zone else contract.fmri
        for contract in list_contracts(run)
        for pid in contract.members
    }


def stopped_pids(run: Run, fmri: str) -> tuple[int, ...]:
    """Return the pids of an instance if a signal or a debugger has stopped all of them. Raises CommandFailed."""
    return select_if_all_stopped(run, list_members(run, fmri))


def select_if_all_stopped(run: Run, pids: Sequence[int]) -> tuple[int, ...]:
    """Return the pids, without zombies, if all of them are stopped. Raises CommandFailed."""
    if not pids:
        return ()
    rows = _read_states(run)
    states = {pid: rows[str(pid)] for pid in pids if rows.get(str(pid), "Z")[0] != "Z"}
    return tuple(sorted(states)) if all(state[0] in "Tt" for state in states.values()) else ()


def _read_states(run: Run) -> dict[str, str]:
    """Return the state of every process, by pid. Raises CommandFailed."""
    result = run([PS, "-e", "-o", "pid=", "-o", "s="], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return require_rows(result, _parse_states(result.out))


@lru_cache(2)  # a monitor parses the same output for each of hundreds of instances
def _parse_states(text: str) -> dict[str, str]:
    return dict(line.split()[:2] for line in text.splitlines() if len(line.split()) > 1)


def list_contracts(run: Run) -> list[Contract]:
    """Return all process contracts, including those of other zones. Raises CommandFailed."""
    result = run([CTSTAT, "-v", "-t", "process"], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    contracts = list(_parse_contracts(result.out))
    return contracts if "CTID" in result.out else require_rows(result, contracts)


@lru_cache(2)
def _parse_contracts(text: str) -> list[Contract]:
    parsed: list[Contract] = []
    is_inherited = False
    for line in text.splitlines():
        key, _, value = line.strip().partition(":")
        row = line.split()
        if line[:1].isdigit() and len(row) > 1 and _NUMBER.fullmatch(row[0]):  # CTID ZONEID TYPE …
            zone_id = int(row[1]) if _NUMBER.fullmatch(row[1]) else -1
            parsed.append(Contract(zone_id != 0, "", (), number=int(row[0]), zone_id=zone_id))
            is_inherited = False
        elif parsed and key == "member processes":
            parsed[-1] = parsed[-1]._replace(members=tuple(map(int, filter(_NUMBER.fullmatch, value.split()))))
        elif parsed and key == "service fmri":
            parsed[-1] = parsed[-1]._replace(fmri=value.strip())
        elif parsed and key == "service fmri ctid" and _NUMBER.fullmatch(value.strip()):
            is_inherited = int(value) != parsed[-1].number
        elif parsed and key == "aux" and not is_inherited:
            parsed[-1] = parsed[-1]._replace(method=value.strip())
    return _confirm_contracts(parsed) if sys.platform.startswith("sunos") else parsed


def _confirm_contracts(listed: list[Contract]) -> list[Contract]:
    """Read each contract again from the kernel, because any user can forge the lines of ctstat.

    If the library does not work on this host, the listing counts: a stop must never overlook a process.
    """
    from sundog.solaris import _contract_status  # imported late: most methods should not pay for ctypes

    confirmed = []
    for number in dict.fromkeys(contract.number for contract in listed):
        try:
            status = _contract_status.read_status(_contract_status.load_library(), number)
        except FileNotFoundError:
            continue
        except (OSError, AttributeError):
            confirmed += [contract for contract in listed if contract.number == number]
        else:
            zone_id = status.zone_id
            method = status.aux if status.fmri_contract == number else ""
            confirmed.append(Contract(zone_id != 0, status.fmri, status.members, method, number, zone_id))
    return confirmed or listed


class ContractTracker(ProcessTracker):
    stack_command = "pstack {pid}"

    def list_members(self, run: Run, name: str) -> list[int]:
        return list_members(run, name)

    def services_by_pid(self, run: Run) -> dict[int, str]:
        return instances_by_pid(run)

    def stopped_pids(self, run: Run, name: str) -> tuple[int, ...]:
        return stopped_pids(run, name)

    def is_stopped(self, run: Run, pid: int) -> bool:
        return _read_states(run).get(str(pid), "Z")[0] in "Tt"

    def list_lingering(self, run: Run, names: Collection[str]) -> Mapping[str, Sequence[int]]:
        pids: dict[str, list[int]] = {name: [] for name in names}
        for contract in list_contracts(run):
            if contract.fmri in pids and not contract.in_other_zone and contract.method != "stop":
                pids[contract.fmri] += contract.members
        return pids

    def name_processes(self, run: Run, pids: Sequence[int]) -> Mapping[int, str]:
        from sundog.solaris.storage import fuser

        return fuser.command_names(run, pids)

    def continue_stopped(self, run: Run, names: Collection[str]) -> None:
        continue_stopped(run, names)  # one ctstat for all services


class StartContractTracker(ContractTracker):
    """Sees only the contracts of start methods, and none that a service has created, such as for a login session."""

    def __init__(self, zone_id: int = 0) -> None:
        self._zone_id = zone_id

    def list_members(self, run: Run, name: str) -> list[int]:
        started = [contract for contract in list_contracts(run) if contract.method in ("start", "inetd_start")]
        return [pid for contract in started if contract.belongs_to(name, self._zone_id) for pid in contract.members]
