"""The section `scripts`: the files that are distributed with the configuration, and that commands may run."""

from collections.abc import Callable, Iterator

from sundog.config.fields import BadValue, quoted
from sundog.config.schema_shapes import ListOf, LocatedValue, ParsedSection, ProblemCollector, Scalar, closest_match
from sundog.config.script_files import ScriptCommand, ScriptFile, script_of
from sundog.config.sections.recovery import RecoveryScript
from sundog.config.validation_errors import WARNING
from sundog.messages import msg

SECTION = ListOf(Scalar(ScriptFile))


def check(top: ParsedSection, fetch: Callable[[str], str], report: ProblemCollector) -> dict[str, str]:
    """Read the listed files, and check the commands that run them. Return the contents by name."""
    listed = {str(found.value): found for found in top.value("scripts", ())}
    texts = {}
    for name, found in listed.items():
        folder = next((name[:end] for end, char in enumerate(name) if char == "/" and name[:end] in listed), "")
        if folder:
            report.say(
                found.mark,
                msg("scripts: {folder} is listed as a file, and is the folder of {name}", folder=folder, name=name),
                msg("remove one"),
            )
            continue
        try:
            texts[name] = fetch(found.value)
        except BadValue as error:
            report.say(found.mark, msg("scripts: {what}", what=error.what), error.remedy)
    for section, found in _commands(top):
        name = script_of(found.value)
        if not name:
            continue
        first_line = texts.get(name, "").partition("\n")[0]
        if name not in listed:
            near = closest_match(name, listed) if len(listed) < 100 else ""
            remedy = (msg("did you mean '{near}'? ", near=near) if near else "") + msg(
                "list it in the top-level key scripts"
            )
            report.say(found.mark, msg("{file} is not distributed with the configuration", file=quoted(name)), remedy)
        elif "zone" in section:
            report.say(
                found.mark,
                msg(
                    "{name} is distributed to the global zone, and cannot run in zone {zone}",
                    name=name,
                    zone=section.value("zone"),
                ),
                msg("install the script in the zone, and give its absolute path there"),
            )
        elif first_line.endswith("\r") or first_line.startswith("\ufeff"):
            report.say(
                found.mark,
                msg("{name} has CR LF line ends or a byte order mark, and a shell cannot run it", name=name),
                msg("convert it: dos2unix {name} {name}", name=name),
                WARNING,
            )
    return texts


def _commands(section: ParsedSection) -> Iterator[tuple[ParsedSection, LocatedValue]]:
    """Yield each value that may name a distributed script, with the section that contains it."""
    for found in section.values():
        if isinstance(found.value, ParsedSection):
            yield from _commands(found.value)
        elif isinstance(found.value, (ScriptCommand, RecoveryScript)):
            yield section, found
