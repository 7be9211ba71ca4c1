"""The coordinator part of the self-test: Sundog's own services run the test pool, zone and address as a group.

The host gets a temporary configuration in single mode, which has no lease and so never resets the host. The services
are enabled only until the next boot. Every step uses the commands that an operator would type, so that they appear in
the report.
"""

import contextlib
import json
import os
import shutil
import signal
from collections.abc import Callable
from typing import Any

from sundog import polling
from sundog.config.install import DIRECTORY, FILE, FILES_SUBDIR, PREVIOUS_SUBDIR
from sundog.directories import RUN
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.resource._callers import smf_instances
from sundog.solaris import smf
from sundog.system import host_speed
from sundog.system.run import CommandFailed, Run
from sundog.trial.cleanup import NAME, TRIAL_DIRECTORY, CreatedObjects, TrialFailed
from sundog.trial.command_recorder import CommandRecorder
from sundog.trial.pool import MOUNT_POINT
from sundog.trial.zone import FILE as ZONE_FILE

SUNDOG = "/usr/sbin/sundog"
INSTALLED = f"{DIRECTORY}/{FILE}"
DRAFT = f"{TRIAL_DIRECTORY}/{FILE}"
STATE = "/var/sundog"
UMBRELLA = "svc:/system/sundog:default"
#: In the order in which they are stopped.
SERVICES = (
    UMBRELLA,
    "svc:/system/sundog/monitor:default",
    smf_instances.COORDINATOR,
    "svc:/system/sundog/failfast:default",
)
INSTANCES = (f"{smf_instances.GROUP_PREFIX}{NAME}", f"svc:/system/sundog/resource/*:{NAME}*")
#: The application appends its process ID at each start.
STARTS = f"{MOUNT_POINT}/starts"
HEADER = "# Written by 'sundog trial'. To remove it, run 'sundog trial --clean'.\n"
#: The entries that the trial may add to /etc/sundog. An operator's other files there are never removed.
CONFIGURATION_FILES = (FILE, "key", FILES_SUBDIR, PREVIOUS_SUBDIR, os.path.basename(ZONE_FILE))
#: Entries of /var/sundog that belong to a witness, or to other parts of the trial.
OTHER_STATE = ("witness", "trial", "pools", "zones")
COMMAND_TIMEOUT_S = 900.0
SERVICE_TIMEOUT_S = 120.0
#: A zone may take minutes to boot or to shut down.
GROUP_TIMEOUT_S = 600.0
POLL_S = 0.3
#: `timing.timeout` on a host of normal speed. The trial has no failover that a short timeout would speed up.
CLUSTER_TIMEOUT_S = 6.0


def unavailable_reason(run: Run) -> str:
    """Return why the trial cannot use this host's coordinator, or "" if it can. Raises CommandFailed."""
    for path in (INSTALLED, f"{STATE}/ledger"):
        if os.path.lexists(path):
            return msg("{path} belongs to a cluster", path=path)
    for fmri, seen in smf.read_states(run, *SERVICES).items():
        if seen.state != "disabled" or seen.moving:
            return msg("{fmri} is not disabled", fmri=fmri)
    return ""


def configuration(zone: bool, address: str) -> str:
    """Return the text of cluster.yaml with the trial's group."""
    lines = [
        "groups:",
        f"  {NAME}:",
        "    resources:",
        f"      data: {{type: zpool, pool: {NAME}}}",
    ]
    if zone:
        config = os.path.basename(ZONE_FILE)
        lines.append(f"      zone: {{type: zone, zone: {NAME}, config: {config}, needs: [data]}}")
    if address:
        lines.append(f"      ip: {{type: floating-ip, address: '{address}', needs: [data]}}")
    lines += [
        f"      server: {{type: exec, start: '/usr/bin/sleep 1000000 & echo $! >> {STARTS}', needs: [data]}}",
        "    monitors:",
        f"      started: {{type: command, run: '/usr/bin/test -s {STARTS}'}}",
    ]
    return empty_configuration() + "".join(f"{line}\n" for line in lines)


def empty_configuration() -> str:
    """Return the text of a cluster.yaml without groups, under which no probe resets the host."""
    return (
        f"{HEADER}cluster: {NAME}\nmode: single\n"
        "protection: {processes: {action: report}, root_disk: {action: report}, shutdown: 29m}\n"
    )


def entries(directory: str) -> list[str]:
    try:
        return [f"{directory}/{name}" for name in os.listdir(directory)]
    except FileNotFoundError:
        return []


def removable_paths() -> list[str]:
    """Return the paths that exist now and that a coordinator may have made."""
    return [
        *(path for path in entries(DIRECTORY) if os.path.basename(path) in CONFIGURATION_FILES),
        *(path for path in entries(STATE) if os.path.basename(path) not in OTHER_STATE),
        *entries(RUN),
    ]


class TrialCoordinator:
    """Each public method is one step of the trial, and raises SundogError if the host does not behave as expected."""

    def __init__(self, run: CommandRecorder, made: CreatedObjects) -> None:
        self.run = run
        self.made = made

    def start(self) -> None:
        """Install a configuration without groups, and start Sundog's services on it."""
        reason = unavailable_reason(self.run)
        if reason:
            raise TrialFailed(msg("the trial cannot use the coordinator of this host: {reason}", reason=reason))
        host_speed.calibrate()
        self.made.note("coordinator", json.dumps(removable_paths()))
        self._apply(empty_configuration())
        self._command(smf.SVCADM, "enable", "-rt", UMBRELLA)
        self._wait(msg("Sundog's services are not online"), self._are_services_online, SERVICE_TIMEOUT_S)
        self._wait(msg("the coordinator does not answer"), self._has_leader, SERVICE_TIMEOUT_S)

    def add_group(self) -> str:
        """Apply the group, including the zone and the address if they have passed their steps so far."""
        self._apply(configuration("zone" in self.made.things, self.made.things.get("address", "")))
        self._command(SUNDOG, "group", "online", NAME, "--timeout", f"{host_speed.scale(GROUP_TIMEOUT_S):.0f}s")
        self._wait_for_group("online")
        return msg("{count} SMF instances are online", count=len(smf.read_states(self.run, *INSTANCES)))

    def check_health(self) -> None:
        def is_good() -> bool:
            return [monitor["state"] for monitor in self._json("monitor", "list", NAME).get("monitors", [])] == ["good"]

        self._wait(msg("the group's health check does not pass"), is_good, SERVICE_TIMEOUT_S)

    def restart(self) -> None:
        """Restart the coordinator, as an upgrade does. The application must keep running."""
        starts = self._starts()
        before = self._incarnation()
        self._command(smf.SVCADM, "restart", smf_instances.COORDINATOR)
        self._wait(msg("the coordinator has not restarted"), lambda: self._incarnation() != before, SERVICE_TIMEOUT_S)
        self._wait_for_group("online")
        if self._starts() != starts:
            raise TrialFailed(msg("the application was restarted together with the coordinator"))

    def crash_application(self) -> None:
        starts = self._starts()
        os.kill(starts[-1], signal.SIGKILL)
        self._wait(msg("the application is not restarted"), lambda: self._starts() != starts, SERVICE_TIMEOUT_S)
        self._wait_for_group("online")

    def stop_group(self) -> None:
        self._command(SUNDOG, "group", "offline", NAME, "--timeout", f"{host_speed.scale(GROUP_TIMEOUT_S):.0f}s")
        self._wait_for_group("offline")

    def start_group_by_svcadm(self) -> None:
        self._command(smf.SVCADM, "enable", "-rt", f"{smf_instances.GROUP_PREFIX}{NAME}")
        self._wait_for_group("online")

    def stop(self) -> None:
        """Disable Sundog as the manual says. The group must stop with it."""
        self._command(smf.SVCADM, "disable", "-st", UMBRELLA)
        self._wait(
            msg("Sundog's services or the group are not disabled"),
            lambda: self._are_all("disabled", *SERVICES, *INSTANCES),
            GROUP_TIMEOUT_S,
        )

    def remove(self) -> None:
        """Stop the services, and remove the instances and the files that the trial has added.

        If an operator has installed another configuration since, services and files are that cluster's, and stay.
        """
        if "coordinator" not in self.made.things:
            return
        if not self._is_replaced():
            for fmri in SERVICES:
                self._command(smf.SVCADM, "disable", "-st", fmri)
            self._remove_instances()
            self._remove_files()
        with contextlib.suppress(FileNotFoundError):
            os.unlink(DRAFT)
        self.made.forget("coordinator")

    def _is_replaced(self) -> bool:
        try:
            with open(INSTALLED, "rb") as file:
                return not file.read().startswith(empty_configuration().encode())
        except FileNotFoundError:
            return False

    def _remove_instances(self) -> None:
        found = sorted(smf.read_states(self.run, *INSTANCES))
        if found:
            smf.disable(self.run, found)
            self._wait(msg("the group is not disabled"), lambda: self._are_all("disabled", *INSTANCES), GROUP_TIMEOUT_S)
            smf.run_svccfg(self.run, smf_instances.deletion_batch(set(found)))

    def _remove_files(self) -> None:
        existed = json.loads(self.made.things["coordinator"])
        # The configuration goes last: as long as it exists, no other cluster is set up on the remaining files.
        for path in sorted(set(removable_paths()) - set(existed), key=lambda path: path == INSTALLED):
            if os.path.isdir(path) and not os.path.islink(path):
                shutil.rmtree(path)
            else:
                os.unlink(path)

    def _apply(self, text: str) -> None:
        with open(DRAFT, "w", encoding="utf-8") as file:
            file.write(f"{text}timing: {{timeout: {host_speed.scale(CLUSTER_TIMEOUT_S):g}s}}\n")
        self._command(SUNDOG, "apply", DRAFT, "--yes")

    def _command(self, *argv: str) -> None:
        result = self.run(argv, timeout_s=host_speed.scale(COMMAND_TIMEOUT_S))
        if not result.ok:
            self._collect_evidence()
            raise CommandFailed(result)

    def _json(self, *args: str) -> dict[str, Any]:
        """Return the output of a `sundog` command as data; empty while the coordinator does not answer."""
        result = self.run([SUNDOG, *args, "--json"], timeout_s=SERVICE_TIMEOUT_S)
        try:
            return dict(json.loads(result.out))
        except ValueError:
            return {}

    def _has_leader(self) -> bool:
        return bool(self._json("status").get("leader"))

    def _are_services_online(self) -> bool:
        return self._are_all("online", *SERVICES)

    def _are_all(self, state: str, *patterns: str) -> bool:
        """Return True if every instance rests in `state`. Raises TrialFailed if one that should run never will."""
        found = smf.read_states(self.run, *patterns)
        for fmri, seen in found.items():
            if state == "online" and seen.state == "maintenance" and not seen.moving:
                self._collect_evidence()
                raise TrialFailed(msg("{fmri} is in maintenance", fmri=fmri), msg("the report has the end of its log"))
        return bool(found) and all(seen.state == state and not seen.moving for seen in found.values())

    def _wait_for_group(self, state: str) -> None:
        """Wait until both SMF and the coordinator report the state."""

        def has_state() -> bool:
            group = self._json("status").get("groups", {}).get(NAME, {})
            if group.get("failures"):
                self._collect_evidence()
                raise TrialFailed(
                    msg("group {name} has failed: {why}", name=NAME, why=group["why"]), msg("the report has the logs")
                )
            in_smf = "online" if state == "online" else "disabled"
            return group.get("state") == state and self._are_all(in_smf, *INSTANCES)

        if state == "online":
            problem = msg("group {group} is not online", group=NAME)
        else:
            problem = msg("group {group} is not offline", group=NAME)
        self._wait(problem, has_state, GROUP_TIMEOUT_S)

    def _wait(self, problem: str, is_done: Callable[[], bool], timeout_s: float) -> None:
        first_poll = len(self.run.kept)
        for _ in polling.attempts(host_speed.scale(timeout_s), host_speed.scale(POLL_S)):
            del self.run.kept[first_poll:]  # the report needs only the last poll
            if is_done():
                return
        self._collect_evidence()
        raise TrialFailed(
            msg("{problem} after {seconds:.0f} s", problem=problem, seconds=host_speed.scale(timeout_s)),
            msg("the report has the logs"),
        )

    def _collect_evidence(self) -> None:
        """Run the commands that explain a failure, so that the report has their output."""
        with contextlib.suppress(SundogError):
            self.run([SUNDOG, "explain", NAME], timeout_s=SERVICE_TIMEOUT_S)
            logs = self.run([smf.SVCS, "-L", *SERVICES, *INSTANCES], timeout_s=SERVICE_TIMEOUT_S)
            for path in filter(os.path.isfile, logs.out.splitlines()):
                self.run(["/usr/bin/tail", "-20", path], timeout_s=SERVICE_TIMEOUT_S)

    def _starts(self) -> list[int]:
        with open(STARTS, encoding="ascii") as file:
            return [int(word) for word in file.read().split()]

    def _incarnation(self) -> str | None:
        with contextlib.suppress(FileNotFoundError), open(f"{RUN}/incarnation", encoding="ascii") as file:
            return file.read()
        return None
