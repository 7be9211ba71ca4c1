"""Decides what a drill does with each resource of a group, and does it in the order of their dependencies."""

import os
import time
from collections.abc import Callable, Collection
from graphlib import TopologicalSorter
from typing import Any

from sundog._interfaces.resource_type import load_type, load_type_or_defaults
from sundog.config.model import Group, ReplicaSpec, Resource
from sundog.config.site_values import address_variables
from sundog.drill import clones, zone_copy
from sundog.drill.databases import ClonedMySQL, ClonedPostgreSQL
from sundog.drill.events import ABORTED, FAILED, PASSED, SKIPPED, DrillReporter, NotTried
from sundog.drill.network import without_network
from sundog.drill.paths import ClonePaths
from sundog.drill.survey import SERVER_TYPES, find_faults
from sundog.drill.web_servers import ClonedApache, ClonedNginx
from sundog.errors import SundogError
from sundog.kinds import Condition, State
from sundog.messages import join, msg
from sundog.replication.drill_site import DrillSite
from sundog.replication.planning.names import is_within
from sundog.resource import exec as exec_type
from sundog.resource import zone as zone_type
from sundog.resource.parts import exec_shell
from sundog.resource.parts._zone import host_config, zone_file
from sundog.resource.parts.application.health import check_server
from sundog.resource.parts.application.server import Application
from sundog.resource.parts.application.shell import ServerShell
from sundog.resource.parts.application.start import start_server
from sundog.resource.parts.exec_in_zone import ZoneCommands
from sundog.scripts.shell_line import shell_line
from sundog.solaris.host import Host
from sundog.system._secret_scope import secrets_of

#: Resources with these roles run unchanged in the copy of a zone.
ZONE_ROLES = ("database", "service", "web-server")
#: A drill that leaves out a resource with one of these roles has not shown that the standby works.
ESSENTIAL_ROLES = ("database", "zone")
#: The types that can be isolated without a zone.
CLONED_DATABASES: dict[str, Callable[..., Application]] = {"mysql": ClonedMySQL, "postgresql": ClonedPostgreSQL}
CLONED_WEB_SERVERS: dict[str, Callable[..., ClonedApache | ClonedNginx]] = {
    "apache": ClonedApache,
    "nginx": ClonedNginx,
}
CHECK_TRIES = 3
CHECK_PAUSE_S = 2.0


class DrillSteps:
    def __init__(
        self,
        reporter: DrillReporter,
        group: Group,
        replica: ReplicaSpec,
        site: DrillSite,
        space: int,
        kept: str = "",
        hold: bool = False,
        stopped: Collection[str] = (),
    ) -> None:
        self._stopped = stopped
        self._kept = kept
        self._hold = hold
        self._reporter = reporter
        self._group = group
        self._replica = replica
        self._site = site
        self._space = space
        self._host = Host()
        self._paths = ClonePaths(site.directory, ())
        self._servers: dict[str, Application] = {}
        self._booted_zones: set[str] = set()

    def run(self) -> None:
        reporter = self._reporter
        passed = self._try_resources() if reporter.run_step("clone", self._replica.resource, self._clone) else []
        essential = {each.name for each in self._group.resources if _role(each) in ESSENTIAL_ROLES}.difference(passed)
        untried = [
            msg("{name} could not be tried: {why}", name=name, why=why)
            for name, why in reporter.skip_reasons.items()
            if name in essential and name not in self._stopped
        ]
        if reporter.failures or untried:
            reporter.send(event="end", outcome=FAILED, text=(reporter.failures or untried)[0])
        elif passed:
            if self._hold:
                self._report_access()
            reporter.send(
                event="end", outcome=PASSED, text=msg("tried {passed} on the clone", passed=", ".join(passed))
            )
        else:
            # The standby is not at fault if an operator has stopped the resources that could have been tried.
            outcome = ABORTED if self._stopped else FAILED
            reporter.send(event="end", outcome=outcome, text=msg("the clone mounts, but nothing could be tried"))

    def _report_access(self) -> None:
        """Say where an operator finds the files and servers of a drill that is held."""
        places = {self._replica.resource: msg("the files are below {path}", path=self._site.directory)}
        for name, server in self._servers.items():
            places[name] = msg("its socket is in {path}", path=server.user_directory)
        for each in self._group.resources:
            if _role(each) == "zone":
                places[each.name] = f"zlogin {zone_copy.copy_name(each.params.zone)}"
        for name, text in places.items():
            self._reporter.end_step("hold", name, PASSED, text)

    def _clone(self) -> str:
        zonepaths = [_zonepath(each.params) for each in self._group.resources if _role(each) == "zone"]
        managed = [each.params.dataset for each in self._group.resources if _role(each) == "dataset"]
        mountpoints = clones.clone_last_round(self._site, self._space, zonepaths, managed, self._kept)
        has_other_storage = any(_role(each) == "other-storage" for each in self._group.resources)
        self._paths = ClonePaths(self._site.directory, mountpoints, has_other_storage)
        if self._kept:
            return msg("{dataset} is cloned", dataset=self._kept)
        return msg("the last round of {dataset} is cloned", dataset=self._site.dataset)

    def _try_resources(self) -> list[str]:
        """Return the names of the resources that have passed."""
        resources = {each.name: each for each in self._group.resources}
        databases = {name for name, each in resources.items() if _role(each) == "database"}
        passed: list[str] = []
        failed: set[str] = set()
        for name in TopologicalSorter({name: each.needs for name, each in resources.items()}).static_order():
            resource = resources[name]
            if _role(resource) == "dataset" and is_within(resource.params.dataset, self._site.dataset):
                continue
            failures = len(self._reporter.failures)
            missing = sorted(failed.intersection(resource.needs))
            untried = sorted(databases.intersection(resource.needs).difference(passed))
            if name in self._stopped:
                self._skip(resource, msg("it is stopped on request"))
            elif missing:
                self._skip(resource, msg("it depends on the failed {missing}", missing=", ".join(missing)))
            elif untried and _role(resource) == "command":
                # Without the clone's socket, a client would use its default, which may be a server in production.
                self._skip(resource, msg("database {resource} does not run in this drill", resource=untried[0]))
            elif self._try_resource(resource):
                passed.append(name)
            if missing or len(self._reporter.failures) > failures:
                failed.add(name)
        for monitor in self._group.monitors:
            self._reporter.end_step("monitor", monitor.name, SKIPPED, msg("a monitor could reach production"))
        return passed

    def _skip(self, resource: Resource, reason: str) -> bool:
        self._reporter.end_step("start", resource.name, SKIPPED, reason)
        return False

    def _try_resource(self, resource: Resource) -> bool:
        def step(code: str, action: Callable[[Resource], str]) -> bool:
            return self._reporter.run_step(code, resource.name, lambda: action(resource))

        zone = getattr(resource.params, "zone", None)
        role = _role(resource)
        if role == "zone":
            return step("start", self._boot_zone) and step("check", self._check_zone)
        if role == "address":
            return self._skip(resource, msg("a drill takes no address"))
        if zone and zone not in self._booted_zones:
            return self._skip(resource, msg("zone {zone} does not run in this drill", zone=zone))
        if role == "command":
            return step("command", self._run_command)
        if zone and role in ZONE_ROLES:
            return step("start", self._start_in_zone) and step("check", self._check)
        if resource.type in CLONED_DATABASES:
            return step("start", self._start_database) and step("check", self._check)
        if resource.type in CLONED_WEB_SERVERS:
            self._skip(resource, msg("a web server outside a zone would use the network"))
            return step("config-test", self._test_configuration)
        return self._skip(resource, msg("a resource of type {type} cannot be isolated", type=resource.type))

    def _require_replicated(self, path: str) -> str:
        """Return the path in the clone. Raises NotTried if it may be on other storage, and SundogError if not."""
        resolved = self._paths.resolve(path)
        is_cloned = self._paths.is_in_clone(resolved)
        if not os.path.exists(resolved) and (is_cloned or not self._paths.has_other_storage):
            mounted = ", ".join(self._paths.mountpoints[:3]) or msg("no directory")
            raise SundogError(
                msg(
                    "{path} would not exist on this host, which mounts {dataset} on {mounted}",
                    path=path,
                    dataset=self._site.dataset,
                    mounted=mounted,
                )
            )
        if not is_cloned:
            raise NotTried(msg("{path} is not replicated", path=path))
        return resolved

    def _boot_zone(self, resource: Resource) -> str:
        zonepath = _zonepath(resource.params)
        if not zonepath.startswith("/"):
            raise NotTried(msg("the zone's file sets no zonepath"))
        cloned = self._require_replicated(zonepath)
        return zone_copy.boot_copy(self._host, self._site, self._paths, resource.params, cloned)

    def _check_zone(self, resource: Resource) -> str:
        zone = resource.params.zone
        text = zone_copy.check_copy(self._host, zone)
        for other in self._group.resources:
            if _role(other) == "address" and other.params.zone == zone:
                zone_copy.add_loopback_address(self._host, zone, other.params.address.partition("/")[0])
        self._booted_zones.add(zone)
        return text

    def _start_in_zone(self, resource: Resource) -> str:
        load_type(resource.type).start(self._host, _in_copy(resource.params), zone_copy.PERMIT)
        return msg("it has started in the copy of zone {zone}", zone=resource.params.zone)

    def _start_database(self, resource: Resource) -> str:
        self._require_replicated(resource.params.data)
        server = CLONED_DATABASES[resource.type](self._host, self._paths, resource.params)
        self._servers[resource.name] = server
        start_server(server)
        return msg("{title} has started on the clone", title=server.title)

    def _test_configuration(self, resource: Resource) -> str:
        self._require_replicated_or_local(resource.params.config)
        server = CLONED_WEB_SERVERS[resource.type](self._host, self._paths, resource.params)
        return server.test_configuration()

    def _require_replicated_or_local(self, path: str) -> None:
        if not os.path.exists(self._paths.resolve(path)):
            self._require_replicated(path)

    def _probe(self, resource: Resource) -> State:
        if resource.name in self._servers:
            return check_server(self._servers[resource.name], self._host.check_timeout_s, is_second_look=True)
        resource_type = load_type(resource.type)
        # An application's secondary check asks only the server itself, and counts its silence as a failure.
        check = resource_type.probe if _role(resource) == "service" else resource_type.run_secondary_check
        return check(self._host, _in_copy(resource.params))

    def _check(self, resource: Resource) -> str:
        state = self._probe(resource)
        for _ in range(CHECK_TRIES - 1):
            if state.condition is Condition.UNKNOWN or state.unavailable is not None:
                time.sleep(CHECK_PAUSE_S)
                state = self._probe(resource)
        if state.condition is not Condition.ONLINE:
            raise SundogError(msg("the health check reports {state}", state=state))
        if state.unavailable is not None:
            raise SundogError(state.unavailable.detail)
        if resource.type in SERVER_TYPES:
            faults = find_faults(self._servers.get(resource.name) or self._server_in_zone(resource), self._paths)
            if faults:
                raise SundogError(join("; ", faults))
        return join("; ", filter(None, (state.detail, state.warning)))

    def _server_in_zone(self, resource: Resource) -> Application:
        params = _in_copy(resource.params)
        return SERVER_TYPES[resource.type](ServerShell(self._host, params.zone), params)

    def _run_command(self, resource: Resource) -> str:
        params = resource.params
        if params.drill is None:
            raise NotTried(msg("it has no drill command"))
        timeout_s = exec_type.command_timeout_s("drill", params)
        variables = {
            "SUNDOG_GROUP": self._group.name,
            "SUNDOG_RESOURCE": resource.name,
            "SUNDOG_DRILL_ROOT": "" if params.zone else self._site.directory,
        }
        if self._group.depends_on_site:
            variables.update(address_variables(self._group))
        for name in resource.needs:
            if name in self._servers:
                variables["SUNDOG_DRILL_SOCKETS"] = self._servers[name].user_directory
        line = shell_line(params.drill, params.user, variables)
        if params.zone:
            result = ZoneCommands(self._host, zone_copy.copy_name(params.zone), params.user, "").run(line, timeout_s)
        else:
            # The open directory lets the removal find a process that has left the session and changed its directory.
            argv = [
                exec_shell.SHELL,
                "-c",
                f"cd {self._site.directory} || exit; {{ {line}\n}} 9<.",
            ]
            user = exec_shell.look_up_user(params.user)
            # Under ppriv, root would keep only the basic privileges, and could not even run su.
            if user is not None and user.pw_uid:
                argv = without_network(argv)
            result = self._host.run_as(user, argv, timeout_s=timeout_s)
        with secrets_of("exec", params):
            output = result.last_line
        if not result.ok:
            error = exec_shell.make_command_error(
                "drill", params.drill, None if result.timed_out else result.rc, timeout_s, ""
            )
            raise SundogError(error.what, said=output)
        return output or msg("the drill command has succeeded")


def _role(resource: Resource) -> str:
    return load_type_or_defaults(resource.type).DRILL_ROLE


def _zonepath(params: zone_type.Params) -> str:
    return os.path.normpath(zone_file.zonepath(params.zone, host_config.read_config(params) or ""))


def _in_copy(params: Any) -> Any:
    return params._replace(zone=type(params.zone)(zone_copy.copy_name(params.zone)))
