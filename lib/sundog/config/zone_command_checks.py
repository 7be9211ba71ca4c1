"""Validates the `exec` and `service` resources that run in a zone, and those that enter a zone by themselves."""

import re
from collections.abc import Mapping
from functools import partial

from sundog.config._resource_values import resource_values, zone_files
from sundog.config.schema_shapes import ParsedSection, ProblemCollector
from sundog.config.script_files import is_script, script_of
from sundog.config.validation_errors import WARNING
from sundog.messages import msg

_COMMAND_KEYS = ("start", "stop", "probe", "drill")
#: The keys with which an operator names the command or service that a resource runs.
_PROGRAM_KEYS = ("start", "fmri", "unit")
_ZLOGIN = re.compile(r"""(?m)^(?![ \t]*#).*(?<![\w.-])zlogin["']?\s""")


def check(top: ParsedSection, files: Mapping[str, str], report: ProblemCollector) -> None:
    """`files` has the contents of the zones' files and of the distributed scripts."""
    values = list(resource_values(top))
    described = zone_files(values, dict(files))
    foreign = {zone for zone, (file, text) in described.items() if not file.has_visible_smf(text)}
    groups_with_zones = {value.group for value in values if value.word.exclusive == "zone"}
    for group, spec in top.record("groups").records():
        for resource, params in spec.record("resources").records():
            if not any(params.value(key) for key in _PROGRAM_KEYS):
                continue
            name = f"{group}.{resource}"
            _check_zlogin(name, params, files, group in groups_with_zones, report)
            if params.value("zone"):
                _check_in_zone(name, params, foreign, report)


def _check_zlogin(
    name: str, params: ParsedSection, files: Mapping[str, str], has_zone: bool, report: ProblemCollector
) -> None:
    for key in _COMMAND_KEYS:
        command = params.value(key, "")
        if not _ZLOGIN.search(command) and not _ZLOGIN.search(files.get(script_of(command), "")):
            continue
        if params.value("zone"):
            report.say(
                params[key].mark,
                msg("{name} calls zlogin, although its commands already run in the zone", name=name),
                msg("write the command without zlogin"),
                WARNING,
            )
        else:
            # Without a stop command or the halt of a zone, nothing ends such a server, and it would run twice.
            outlives_stop = key == "start" and "stop" not in params and not has_zone
            say = report.refuse if outlives_stop else partial(report.say, severity=WARNING)
            say(
                params[key].mark,
                msg("{name} calls zlogin, but SMF does not watch the processes that zlogin starts", name=name),
                msg("set the key zone, and write the commands as they run in that zone"),
            )
        return


def _check_in_zone(name: str, params: ParsedSection, foreign: set[str], report: ProblemCollector) -> None:
    zone = params.value("zone")
    if zone in foreign:
        report.say(
            params["zone"].mark,
            msg(
                "{name} cannot run in zone {zone}, whose brand has no SMF that the host can reach", name=name, zone=zone
            ),
            msg("let the zone start the application, and check it with a monitor"),
        )
    if params.value("unit"):
        report.say(
            params["unit"].mark,
            msg("{name} runs in a zone, which has no systemd", name=name),
            msg("name the SMF instance with the key fmri"),
        )
    for key in _COMMAND_KEYS:
        if is_script(params.value(key, "")):
            report.say(
                params[key].mark,
                msg("{name} runs in zone {zone}, which cannot see the distributed scripts", name=name, zone=zone),
                msg("install the script in the zone, and write its path there"),
            )
