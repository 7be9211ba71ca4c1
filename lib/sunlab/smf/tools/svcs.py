"""svcs(1): lists instances and their states in columns, in detail (-l) or with explanations (-x)."""

import os
import time
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, NamedTuple

from sunlab.smf.command_line import UsageError, options_by_letter, parse_options, resolve_operands
from sunlab.smf.configd import incomplete_instances
from sunlab.smf.configd.fmri import MASTER, Fmri, is_valid_fmri, parse
from sunlab.smf.configd.properties import first_value, values
from sunlab.smf.configd.repository import Instance
from sunlab.smf.tools import listing

if TYPE_CHECKING:
    from sunlab.smf.request import Reply, Request
    from sunlab.smf.startd_interface import Startd

USAGE = """Usage: svcs [-aHpv] [-o col[,col ... ]] [-R restarter] [-sS col] [-Z | -z zone ]
            [<service> ...]
       svcs -d | -D [-Hpv] [-o col[,col ... ]] [-sS col] [-Z | -z zone ]
            [<service> ...]
       svcs [-l | -L] [-Z | -z zone] <service> ...
       svcs -x [-v] [-Z | -z zone] [<service> ...]
       svcs -?"""
STATES = ("legacy_run", "disabled", "online", "degraded", "offline", "maintenance", "uninitialized")
SHORT = {
    "online": "ON",
    "offline": "OFF",
    "disabled": "DIS",
    "maintenance": "MNT",
    "degraded": "DGD",
    "uninitialized": "UN",
    "legacy_run": "LRC",
}
LETTER = {
    "uninitialized": "u",
    "offline": "0",
    "online": "1",
    "maintenance": "m",
    "disabled": "d",
    "degraded": "D",
    "legacy_run": "L",
}
NEXT_COLUMNS = {"n", "sn", "nsta", "nstate"}


class Row(NamedTuple):
    """An instance with the values for its columns."""

    instance: Instance
    state: str
    next: str
    since: float
    iso: bool  # the platform prints ISO 8601 timestamps
    zone: str

    def transition_mark(self, columns: list[str]) -> str:
        return "*" if self.next != "none" and not NEXT_COLUMNS & set(columns) else ""


def build_row(startd: "Startd", instance: Instance) -> Row:
    groups = instance.groups
    state = (
        "incomplete"
        if incomplete_instances.is_incomplete(startd.platform, instance)
        else first_value(groups, "restarter", "state", "-")
    )
    return Row(
        instance,
        state,
        first_value(groups, "restarter", "next_state", "none"),
        float(first_value(groups, "restarter", "state_timestamp", "0")),
        startd.platform.stime_width > 8,
        startd.zone,
    )


def format_stime(moment: float, iso: bool) -> str:
    if not moment:
        return "-"
    if iso:
        return time.strftime("%Y-%m-%dT%H:%M:%S", time.localtime(moment))
    age = time.time() - moment
    if 0 <= age < 86400:
        form = "%k:%M:%S"
    elif 0 <= age < 360 * 86400:
        form = "%b_%d  "
    else:
        form = "%Y    "
    return time.strftime(form, time.localtime(moment))


def format_ctid(line: Row) -> str:
    contracts = values(line.instance.groups, "restarter", "contract")
    return "-" if not contracts else contracts[0] + ("*" if len(contracts) > 1 else "")


def _state(line: Row, columns: list[str]) -> str:
    return line.state + line.transition_mark(columns)


def next_state_letter(line: Row) -> str:
    return "-" if line.next == "none" else LETTER.get(line.next, "?")


COLUMNS: dict[str, tuple[str, int, Callable[[Row, list[str]], str]]] = {
    "state": ("STATE", 14, _state),
    "nstate": ("NSTATE", 13, lambda r, c: "-" if r.next == "none" else r.next),
    "sta": ("STA", 4, lambda r, c: SHORT.get(r.state, "?") + r.transition_mark(c)),
    "nsta": ("NSTA", 4, lambda r, c: "-" if r.next == "none" else SHORT.get(r.next, "?")),
    "s": ("S", 2, lambda r, c: LETTER.get(r.state, "?") + r.transition_mark(c)),
    "n": ("N", 1, lambda r, c: next_state_letter(r)),
    "sn": ("SN", 2, lambda r, c: LETTER.get(r.state, "?") + next_state_letter(r)),
    "stime": ("STIME", 8, lambda r, c: format_stime(r.since, r.iso)),
    "ctid": ("CTID", -6, lambda r, c: format_ctid(r)),
    "fmri": ("FMRI", 50, lambda r, c: r.instance.text),
    "inst": ("INST", 20, lambda r, c: r.instance.name),
    "svc": ("SVC", 20, lambda r, c: r.instance.service.name),
    "scope": ("SCOPE", 20, lambda r, c: "localhost"),
    "zone": ("ZONE", 16, lambda r, c: r.zone),
    "desc": ("DESC", 100, lambda r, c: listing.common_name(r.instance) or "-"),
}


TRUNCATED_COLUMNS = ("inst", "scope")  # sprint_instance() and sprint_scope() truncate these, with no space after them


class SvcsError(Exception):
    """An option has a value that makes svcs fail. The message is printed on stderr."""


def run(startd: "Startd", request: "Request", reply: "Reply") -> int:
    zones = startd.platform.smf_zone_options
    usage = USAGE if zones else USAGE.replace(" [-Z | -z zone ]", "").replace(" [-Z | -z zone]", "")
    if "-?" in request.args:
        from sunlab.smf.tools.help import SVCS

        reply.out(f"{usage}\n{SVCS}")
        return 0
    try:
        pairs, operands = parse_options(request.args, "aHpvdDlxLno:s:S:R:" + ("Zz:" if zones else ""))
    except UsageError as error:
        reply.err(f"svcs: {error}\n{usage}")
        return 2
    options = options_by_letter(pairs)
    if _has_conflicting_options(options, operands):
        reply.err(usage)
        return 2
    if "x" in options:
        from sunlab.smf.tools import explain

        return explain.run(startd, operands, options, reply)
    if "n" in options:
        from sunlab.smf.editor import notify

        instances, success = resolve_operands(startd.repository, operands, reply, "svcs")
        for line in [text for i in instances for text in notify.format_notifications(i, notify.EVENT_SETS["all"])]:
            reply.out(line)
        return 0 if success else 1
    if "l" in options or "L" in options:
        return _print_details(startd, operands, options, reply)
    if "a" in options and operands:
        reply.err("svcs: -a ignored when used with arguments.")
    try:
        return _print_table(startd, operands, options, pairs, reply)
    except SvcsError as error:
        reply.err(f"svcs: {error}")
        return 1


def _has_conflicting_options(options: dict[str, str], operands: list[str]) -> bool:
    """Return whether main() of svcs.c rejects this combination of options, or these options without an operand."""
    kinds = [o for o in "dDlxLn" if o in options]
    if len(kinds) > 1 or (kinds and set(options) & {"a", "R", "s", "S"}) or {"z", "Z"} <= set(options):
        return True
    if set(options) & {"l", "x"} and set(options) & {"H", "o"}:
        return True
    return ("x" in options and "p" in options) or (bool(set(options) & {"d", "D", "l", "n"}) and not operands)


def _print_details(startd: "Startd", operands: list[str], options: dict[str, str], reply: "Reply") -> int:
    instances, success = resolve_operands(startd.repository, operands, reply, "svcs")
    if "L" in options:
        if not operands:
            instances = list(startd.repository.instances())
        for path in filter(None, (first_value(i.groups, "restarter", "logfile") for i in instances)):
            reply.out(path)
    else:
        for number, instance in enumerate(instances):
            if number:
                reply.out("")
            for text in listing.format_details(startd, instance, options):
                reply.out(text)
    return 0 if success else 1


def _print_table(
    startd: "Startd", operands: list[str], options: dict[str, str], pairs: list[tuple[str, str]], reply: "Reply"
) -> int:
    order = _parse_sort_order(pairs)
    restarters = _parse_restarters(startd, pairs)
    columns = _parse_columns(options)
    if not order and ("o" not in options or startd.platform.sorts_chosen_columns):
        order = [(c, False) for c in ("state", "stime", "fmri")]
    success = True
    if operands:
        instances, success = resolve_operands(startd.repository, operands, reply, "svcs")
        if not order and len(operands) > 1:
            instances.reverse()  # a row is inserted before those that compare equal to it (svcs.c, list_instance)
    else:
        instances = [i for i in startd.repository.instances() if {"a", "R"} & set(options) or _is_listed_by_default(i)]
    if restarters:
        instances = [i for i in instances if _restarter(i) in restarters]
    if "d" in options:
        shown: list[Instance] = []
        for instance in instances:
            success = listing.collect_dependencies(startd, instance, shown, success)
        instances = _unique(shown)
    elif "D" in options:
        dependents = listing.DependentIndex(startd)
        instances = _unique(j for i in instances for j in dependents.find_dependents(i))
    rows = [build_row(startd, i) for i in instances]
    for column, descending in reversed(order):
        rows.sort(key=lambda r, c=column: _sort_key(r, c), reverse=descending)  # type: ignore[misc]
    if "H" not in options:
        width = startd.platform.stime_width
        reply.out(
            "".join(f"{COLUMNS[c][0]:<{width if c == 'stime' else abs(COLUMNS[c][1])}} " for c in columns).rstrip()
        )
    table = []
    for line in rows:
        table.append("".join([_format_cell(line, c, columns) for c in columns]).rstrip())
        if "p" in options:
            for pid, start_time, name in list_processes(startd, line.instance):
                table.append(f"               {format_stime(start_time, line.iso):<8}   {pid:6d} {name}")
    if table:
        reply.out("\n".join(table))
    return 0 if success else 1


def _parse_sort_order(pairs: list[tuple[str, str]]) -> list[tuple[str, bool]]:
    """Return (column, descending) for each -s and -S, most significant first. Raise `SvcsError` for an unknown
    column.
    """
    order = [(text.lower(), name == "-S") for name, text in pairs if name in ("-s", "-S")]
    for name, text in pairs:
        if name in ("-s", "-S") and text.lower() not in COLUMNS:
            raise SvcsError(f'Unrecognized sort column "{text}".')
    return order


def _parse_columns(options: dict[str, str]) -> list[str]:
    """Return the columns to print. Raise `SvcsError` for an unknown column."""
    default = ("zone," if "Z" in options else "") + (
        "state,nstate,stime,ctid,fmri" if "v" in options else "state,stime,fmri"
    )
    chosen = options.get("o", default).split(",")
    for column in chosen:
        if column.lower() not in COLUMNS:
            raise SvcsError(f'Unknown column "{column}".')
    return [c.lower() for c in chosen]


def _parse_restarters(startd: "Startd", pairs: list[tuple[str, str]]) -> list[Fmri]:
    """Return the restarters of all -R options.

    Each must be an instance's full FMRI, with or without svc:/; otherwise raise `SvcsError`.
    """
    wanted = []
    for text in [text for name, text in pairs if name == "-R"]:
        name = parse(text if text.startswith("svc:") else f"svc:/{text}")
        if name is None or not is_valid_fmri(text, startd.platform.dotted_names):
            raise SvcsError(f'Restarter FMRI "{text}" is invalid.')
        if name.instance is None:
            raise SvcsError(f'Restarter FMRI "{text}" does not designate an instance.')
        wanted.append(name)
    return wanted


def _restarter(instance: Instance) -> Fmri | None:
    """Return the instance's restarter, which is svc.startd by default."""
    return parse(first_value(instance.current(), "general", "restarter") or MASTER)


def _unique(instances: Iterable[Instance]) -> list[Instance]:
    return list({str(i.fmri): i for i in instances}.values())


def _is_listed_by_default(instance: Instance) -> bool:
    """Return whether the instance is listed without -a: it is enabled, persistently or temporarily."""
    return any(first_value(instance.groups, g, "enabled") == "true" for g in ("general", "general_ovr"))


def _format_cell(line: Row, column: str, columns: list[str]) -> str:
    """Format a cell with its trailing space. A truncated cell has none."""
    _, width, format_value = COLUMNS[column]
    text = format_value(line, columns)
    if column in TRUNCATED_COLUMNS:
        return f"{text:<{width}} "[: width + 1]
    return (text.rjust(-width) if width < 0 else text.ljust(width)) + " "


def _sort_key(line: Row, column: str) -> tuple[float, float, str]:
    if column in ("state", "sta", "s"):
        return (_rank(line.state), 0.0, "")
    if column in NEXT_COLUMNS:
        return (_rank(line.state) if column == "sn" else 0.0, _rank(line.next), "")
    if column == "stime":
        return (line.since, 0.0, "")
    if column == "ctid":
        contract = format_ctid(line).rstrip("*")
        return (float(contract) if contract != "-" else -1.0, 0.0, "")
    return (0.0, 0.0, COLUMNS[column][2](line, [column]))


def _rank(state: str) -> float:
    return STATES.index(state) if state in STATES else 99


def list_processes(startd: "Startd", instance: Instance) -> list[tuple[int, float, str]]:
    """Return (pid, start time in seconds since the epoch, name) for each member of the instance's contracts."""
    members = []
    for contract in values(instance.groups, "restarter", "contract"):
        for pid in sorted(startd.contracts.members(int(contract))):
            try:
                with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
                    text = file.read()
            except (FileNotFoundError, ProcessLookupError):
                continue
            name = text[text.index("(") + 1 : text.rindex(")")]
            rest = text[text.rindex(")") + 2 :].split()
            start_time = (
                time.time() - time.clock_gettime(time.CLOCK_BOOTTIME) + int(rest[19]) / os.sysconf("SC_CLK_TCK")
            )
            members.append((pid, start_time, "<defunct>" if rest[0] == "Z" else name))
    return members
