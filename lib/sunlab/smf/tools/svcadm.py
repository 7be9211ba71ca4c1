"""svcadm(8): writes requests for svc.startd and returns at once. The client does the waiting for -s."""

import signal
import time
from typing import TYPE_CHECKING

from sunlab.smf.command_line import UsageError, apply_to_operands, options_by_letter, parse_options
from sunlab.smf.configd import incomplete_instances
from sunlab.smf.configd.authorisation import Caller
from sunlab.smf.configd.fmri import GOALS
from sunlab.smf.configd.properties import Group, Prop, first_value
from sunlab.smf.configd.repository import Instance
from sunlab.smf.milestone import NAMES, clear_override, is_enabled, write_override
from sunlab.smf.restarter.messages import ActionRequested, Enabled

if TYPE_CHECKING:
    from sunlab.platform import Platform
    from sunlab.smf.request import Reply, Request
    from sunlab.smf.startd_interface import Startd

USAGE = """Usage: svcadm [-v] [cmd [args ... ]]

\tsvcadm enable [-rst] <service> ...\t- enable and online service(s)
\tsvcadm disable [-c comment] [-st] <service> ...\t- disable and offline service(s)
\tsvcadm restart [-d] <service> ...\t- restart specified service(s)
\tsvcadm refresh <service> ...\t\t- re-read service configuration
\tsvcadm mark [-It] <state> <service> ...\t- set maintenance state
\tsvcadm clear <service> ...\t\t- clear maintenance state
\tsvcadm milestone [-d] <milestone>\t- advance to a service milestone"""
MILESTONE_USAGE = """Usage: svcadm milestone [-d] <milestone>

\t-d\tmake the specified milestone the default for system boot

\tMilestones can be specified using an FMRI or abbreviation.
\tThe major milestones are as follows:

""" + "\n".join(f"\t{name}" for name in NAMES)
COMMENT_MAX = 1024
STATES = ("uninitialized", "maintenance", "offline", "disabled", "online", "degraded")


def subcommand_options(platform: "Platform") -> dict[str, str]:
    """Return the subcommands of this platform, each with its getopt letters."""
    comment = "c:" if platform.selects_by_state else ""
    subcommands = {
        "enable": "rst",
        "disable": "st" + comment,
        "restart": "d",
        "refresh": "",
        "mark": "It",
        "clear": "",
        "milestone": "d",
    }
    if not platform.goals:
        return subcommands
    # On Solaris 11.4 each of them can wait. Waiting for a milestone is not modelled.
    waits = {name: options.replace("s", "") + "sT:" for name, options in subcommands.items() if name != "milestone"}
    return {**subcommands, **waits, "goals": "csT:"}


def run(startd: "Startd", request: "Request", reply: "Reply") -> int:
    known = subcommand_options(startd.platform)
    try:
        zones = "z:Z" if startd.platform.smf_zone_options else ""
        pairs, rest = parse_options(request.args, "v" + zones + ("S:" if startd.platform.selects_by_state else ""))
        outer = options_by_letter(pairs)
        if not rest or rest[0] not in known:
            raise UsageError()
        pairs, operands = parse_options(rest[1:], known[rest[0]]) if known[rest[0]] else ([], rest[1:])
        options = options_by_letter(pairs)
        check_arguments(rest[0], options, operands, outer)
    except UsageError as error:
        usage = MILESTONE_USAGE if request.args[:1] == ["milestone"] else USAGE
        reply.err((f"svcadm: {error}\n" if str(error) else "") + usage)
        return 2
    admin = SvcadmCommand(startd, request, reply, options, "v" in outer)
    return admin.execute(rest[0], operands, outer.get("S"))


def check_arguments(command: str, options: dict[str, str], operands: list[str], outer: dict[str, str]) -> None:
    """Raise `UsageError` if the options and operands do not fit the subcommand."""
    if command == "goals" and ("c" in options) != bool(operands):
        return
    if outer.get("S", STATES[0]) not in STATES:
        raise UsageError(f"invalid state '{outer['S']}'")
    if "T" in options and ("s" not in options or not options["T"].strip().isdigit()):
        raise UsageError()
    least = {"mark": 2}.get(command, 1) - ("S" in outer)
    if len(operands) < least or ("S" in outer and len(operands) > least) or command == "goals":
        raise UsageError()


class SvcadmCommand:
    """One svcadm command."""

    def __init__(
        self, startd: "Startd", request: "Request", reply: "Reply", options: dict[str, str], verbose: bool
    ) -> None:
        self.startd = startd
        self.repository = startd.repository
        self.request = request
        self.reply = reply
        self.options = options
        self.verbose = verbose
        self.caller = Caller(request.uid)

    def execute(self, command: str, operands: list[str], state: str | None) -> int:
        if len(self.options.get("c", "")) >= COMMENT_MAX:
            self.reply.err("svcadm: disable -c comment too long.")
            return 1
        if command == "milestone":
            return self.milestone(operands[0])
        if command == "goals":
            return self.goals(operands)
        act = {
            "enable": self.enable,
            "disable": self.disable,
            "restart": self.restart,
            "refresh": self.refresh,
            "mark": self.mark,
            "clear": self.clear,
        }[command]
        if command == "mark":
            marked = operands.pop(0)
            if marked not in ("maintenance", "degraded"):
                self.reply.err(USAGE)
                return 2
            if marked == "degraded" and "t" in self.options:
                self.reply.err("svcadm: -t may not be used with degraded.")
                return 2
            act = self.degrade if marked == "degraded" else self.mark

        def act_if_allowed(instance: Instance) -> int | None:
            is_allowed = self.may_set_enabled if command in ("enable", "disable") else self.caller.may_act
            if not is_allowed(instance):
                self.reply.err(f"svcadm: {instance.fmri}: Permission denied.")
                return 1
            if command == "enable" and incomplete_instances.is_incomplete(self.startd.platform, instance):
                self.reply.err(f"svcadm: {instance.fmri}: is not complete, missing general/complete")
                return 1
            return act(instance)

        if state is not None:
            instances = [i for i in self.repository.instances() if first_value(i.groups, "restarter", "state") == state]
            return max([act_if_allowed(instance) or 0 for instance in instances], default=0)
        return apply_to_operands(self.repository, operands, self.reply, "svcadm", act_if_allowed)

    def print_verbose(self, instance: Instance, text: str) -> None:
        if self.verbose:
            self.reply.out(text.replace("%", str(instance.fmri)))

    # --- enable and disable

    def enable(self, instance: Instance) -> int | None:
        if "r" not in self.options:
            self.set_enabled(instance, True)
            return None
        from sunlab.smf.tools.recursive_enable import find_required_instances

        for name in find_required_instances(self.startd, instance, self.reply):
            if not self.may_set_enabled(name):
                self.reply.err(f"svcadm: {name.fmri}: Permission denied.")
                return 1
            self.set_enabled(name, True)
        return None

    def disable(self, instance: Instance) -> int | None:
        self.set_enabled(instance, False)
        return None

    def may_set_enabled(self, instance: Instance) -> bool:
        temporary = "t" in self.options
        if self.startd.platform.writes_comment and not self.caller.may_write_comment(instance, temporary):
            return False
        return self.caller.may_enable(instance, temporary)

    def set_enabled(self, instance: Instance, wanted: bool) -> None:
        """Set the enabled state.

        With -t only general_ovr is written; otherwise general is written and the override is removed.
        """
        temporary = "t" in self.options
        value = Prop("boolean", ("true" if wanted else "false",))
        repository = self.repository
        if "general" not in instance.groups:
            repository.put_group(instance, "general", Group("framework", {}))
        if temporary:
            if "enabled" not in instance.groups["general"].props:
                repository.put(instance, "general", "enabled", Prop("boolean", ("false",)))
            write_override(instance, value)
        else:
            clear_override(instance)
            if instance.groups["general"].props.get("enabled") != value:
                repository.put(instance, "general", "enabled", value)
        self.set_comment(instance, wanted, "general_ovr" if temporary else "general")
        word = "enabled" if wanted else "disabled"
        self.print_verbose(instance, f"% temporarily {word}." if temporary else f"% {word}.")
        if "restarter" not in instance.groups:
            self.startd.load([instance.fmri])  # it has general/enabled now
        self.startd.queue.append(Enabled(str(instance.fmri), is_enabled(instance)))

    def set_comment(self, instance: Instance, wanted: bool, group: str) -> None:
        if self.startd.platform.writes_comment:
            comment = Prop("astring", ("" if wanted else self.options.get("c", ""),))
            if instance.groups[group].props.get("comment") != comment:
                self.repository.put(instance, group, "comment", comment)
        elif first_value(instance.groups, group, "comment"):
            props = {n: p for n, p in instance.groups[group].props.items() if n != "comment"}
            self.repository.put_group(instance, group, instance.groups[group]._replace(props=props))

    # --- requests to the restarter

    def request_action(
        self, instance: Instance, what: str, prop: str, aux: str = "none", immediate: bool = False
    ) -> None:
        """Record a request in restarter_actions, report it with -v, and queue it for svc.startd."""
        old = instance.groups.get("restarter_actions", Group("framework", {}, persistent=False))
        now = time.time_ns()
        props = {
            **old.props,
            prop: Prop("integer", (str(now),)),
            "auxiliary_tty": Prop("boolean", ("true" if self.request.terminal else "false",)),
        }
        instance.groups["restarter_actions"] = old._replace(props=props)
        self.print_verbose(instance, f"Action {prop} set for %.")
        self.startd.queue.append(ActionRequested(str(instance.fmri), what, aux, immediate))

    def restart(self, instance: Instance) -> int | None:
        contract = self.startd.methods.primary.get(str(instance.fmri))
        if "d" in self.options:
            self.print_verbose(instance, "Action dodump set for %.")
            if contract is not None:
                self.startd.contracts.signal(contract, signal.SIGABRT)
        self.request_action(instance, "restart", "restart")
        return None

    def refresh(self, instance: Instance) -> int | None:
        self.startd.refresh([instance.fmri])
        self.request_action(instance, "refresh", "refresh")
        return None

    def request_aux_state(self) -> str:
        return "administrative_request" if self.request.terminal else "service_request"

    def mark(self, instance: Instance) -> int | None:
        # -I and -t are parsed but have no effect, as in illumos.
        self.request_action(instance, "maintenance", "maint_on", self.request_aux_state())
        return None

    def degrade(self, instance: Instance) -> int | None:
        if first_value(instance.groups, "restarter", "state") != "online":
            self.reply.err(f'svcadm: Instance "{instance.fmri}" is not online.')
            return 1
        self.request_action(instance, "degraded", "degraded", self.request_aux_state())
        return None

    def clear(self, instance: Instance) -> int | None:
        state = first_value(instance.groups, "restarter", "state")
        if state == "degraded":
            self.request_action(instance, "restore", "restore")
        elif state == "maintenance":
            self.request_action(instance, "clear", "maint_off")
        else:
            self.reply.err(f'svcadm: Instance "{instance.fmri}" is not in a maintenance or degraded state.')
            return 1
        return None

    # --- the whole host

    def milestone(self, wanted: str) -> int:
        """Set options_ovr/milestone of svc.startd's instance.

        With -d, set options/milestone and remove the override.
        """
        from sunlab.smf import milestone

        name = milestone.resolve_milestone(wanted)
        if name is None:
            self.reply.err(f'"{wanted}" is not a valid major milestone.\n{MILESTONE_USAGE}')
            return 2
        master = milestone.find_master_restarter(self.repository)
        if master is None or not self.caller.may_act(master):
            self.reply.err("svcadm: svc:/system/svc/restarter:default: Permission denied.")
            return 1
        group = "options" if "d" in self.options else "options_ovr"
        milestone.record_milestone(self.repository, master, name, group)
        if group == "options":
            master.groups.pop("options_ovr", None)
        milestone.enter_milestone(self.startd, name)
        return 0

    def goals(self, operands: list[str]) -> int:
        """Set the services that svc:/milestone/goals:default depends on (Solaris 11.4). -c restores the installed
        default.
        """
        from sunlab.smf import milestone

        goal = milestone.find_goals_milestone(self.repository)
        if goal is None or not self.caller.may_enable(goal, False):
            self.reply.err(f"svcadm: {GOALS}: Permission denied.")
            return 1
        chosen: list[str] = []

        def choose(instance: Instance) -> int | None:
            chosen.append(str(instance.fmri))
            return None

        status = apply_to_operands(self.repository, operands, self.reply, "svcadm", choose)
        if not status:
            entities: tuple[str, ...] = tuple(chosen) or milestone.INSTALLED_GOALS
            self.repository.put(goal, "goals", "entities", Prop("fmri", entities))
            self.startd.refresh([goal.fmri])
            self.request_action(goal, "clear", "maint_off")
        return status
