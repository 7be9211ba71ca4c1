"""What is written from the product itself: SMF manifests of the types, and the tables of the reference."""

import sys
from pathlib import Path
from typing import Any, Iterator
from xml.sax.saxutils import escape, quoteattr

TOP = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TOP / "lib"))

import click  # noqa: E402
from replies_page import render_page, render_type  # noqa: E402

from sundog.cli.main import sundog  # noqa: E402
from sundog.codes import SECTIONS  # noqa: E402
from sundog.config.schema import Types  # noqa: E402
from sundog.config.shape import Integer, ListOf, Named, Scalar  # noqa: E402
from sundog.control.operations import NEEDED, OPERATIONS, Word  # noqa: E402
from sundog.control.replies.table import REPLY_TYPES  # noqa: E402
from sundog.kinds import ALERTS, FENCES, MONITORS, Family  # noqa: E402
from sundog.resource import RESOURCES  # noqa: E402
from sundog.resource.parts.instances import method_line  # noqa: E402

#: Page -> the types whose table it has, between these two lines.
PAGES = {
    "docs/reference/resources.md": RESOURCES,
    "docs/reference/monitors.md": MONITORS,
    "docs/reference/alerts.md": ALERTS,
    "docs/reference/fencing.md": FENCES,
}
BEGIN = "<!-- written by pkg/generate from the files of the types -->\n"
END = "<!-- end -->\n"
CONTROL = TOP / "docs/reference/control.md"
BEGIN_OPERATIONS = "<!-- written by pkg/generate from lib/sundog/control/operations.py -->\n"
EVENTS = TOP / "docs/reference/events.md"
BEGIN_EVENTS = "<!-- written by pkg/generate from lib/sundog/codes -->\n"
COMMANDS = "# Commands\n\n<!-- written by pkg/generate from the help of the commands -->\n"
MANIFEST = """\
<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- Resource type {name} (docs/reference/resources.md), written by pkg/generate. The coordinator adds instances. -->
<service_bundle type='manifest' name='sundog:resource-{name}'>
<service name='system/sundog/resource/{name}' type='service' version='1'>
{methods}	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.smf.manage.sundog'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='{duration}'/>
	</property_group>
	<property_group name='sundog' type='application'>
{values}	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog {title}</loctext></common_name>
	</template>
</service>
</service_bundle>
"""


def files() -> dict[Path, str]:
    """Path -> what it is to hold."""
    manifests = {TOP / f"manifests/resource-{name}.xml": manifest(name) for name in RESOURCES.names()}
    pages = {TOP / page: within(TOP / page, BEGIN, table(family)) for page, family in PAGES.items()}
    return {
        **manifests,
        **pages,
        EVENTS: within(EVENTS, BEGIN_EVENTS, codes()),
        CONTROL: within(CONTROL, BEGIN_OPERATIONS, operations()),
        TOP / "docs/reference/replies.md": render_page(),
        TOP / "docs/reference/commands.md": COMMANDS + "".join(commands(sundog, "sundog")),
    }


def manifest(name: str) -> str:
    keys = ("group", "resource", *RESOURCES.module(name).Params.__annotations__)
    methods = zip(("start", "stop"), RESOURCES.trait(name, "METHODS_S"))
    return MANIFEST.format(
        name=name,
        title=escape(RESOURCES.module(name).TITLE),
        duration="contract" if RESOURCES.trait(name, "IN_CONTRACT") else "transient",
        methods="".join(
            f"\t<exec_method type='method' name='{method}' exec='{method_line(name, method)}' "
            f"timeout_seconds='{limit_s}'/>\n"
            for method, limit_s in methods
        ),
        values="".join(
            f"\t\t<propval name={quoteattr(key)} type='astring' value=''/>\n".replace('"', "'") for key in keys
        ),
    )


def within(page: Path, mark: str, lines: Iterator[str]) -> str:
    """The page with `lines` between `mark` and END."""
    before, begin, rest = page.read_text(encoding="utf-8").partition(mark)
    _, end, after = rest.partition(END)
    if not begin or not end:
        raise SystemExit(f"{page} has no place for its table")
    return before + mark + "".join(line + "\n" for line in lines) + END + after


def operations() -> Iterator[str]:
    yield "| op | from | right | needed words | optional words | purpose | reply |"
    yield "| --- | --- | --- | --- | --- | --- | --- |"
    for name, one in OPERATIONS.items():
        needed = named({key: word for key, word in one.words.items() if word.default is NEEDED})
        optional = named({key: word for key, word in one.words.items() if word.default is not NEEDED})
        reply = render_type(REPLY_TYPES[name], "replies.md")
        yield f"| `{name}` | {one.who} | {one.right} | {needed} | {optional} | {one.description} | {reply} |"


def named(words: dict[str, Word]) -> str:
    return ", ".join(f"`{key}`{described(word)}" for key, word in words.items()) or "–"


def described(word: Word) -> str:
    """What is to be said of a word beside its name."""
    kinds = {
        "text": [],
        "texts": ["names and texts"],
        "flag": ["true or false"],
        "number": ["number"],
        "real": ["number"],
        "list": ["list"],
    }
    said = kinds[word.kind]
    said += [" or ".join(word.allowed)] if word.allowed else []
    return f" ({', '.join(said)})" if said else ""


def codes() -> Iterator[str]:
    for section, listed in SECTIONS.items():
        yield from (
            f"## {section}",
            "",
            "| code | number | severity | who | what happened | what to do |",
            "| --- | --- | --- | --- | --- | --- |",
        )
        for name, code in listed.items():
            yield (
                f"| {name} | {code.number} | {code.severity} | {code.who} | {code.happened} | {code.remedy or '–'} |"
            )
        yield ""


def commands(command: click.Command, path: str) -> Iterator[str]:
    """The help of a command, and of all below it."""
    context = click.Context(command, info_name=path, terminal_width=72)
    grouped = isinstance(command, click.Group)
    formatter = context.make_formatter()
    command.format_help_text(context, formatter)
    if command is sundog or command.epilog != sundog.epilog:
        command.format_epilog(context, formatter)
    operands = ["COMMAND"] if grouped else [operand(one) for one in command.params if isinstance(one, click.Argument)]
    yield f"\n## {path}\n\n```\n{' '.join([path, '[OPTIONS]', *operands])}\n\n{formatter.getvalue().rstrip()}\n```\n"
    options = [one for one in command.params if isinstance(one, click.Option) and not one.hidden]
    if options:
        yield "\n| option | meaning |\n| --- | --- |\n"
        yield from map(option, options)
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            below = command.get_command(context, name)
            if below is not None and not below.hidden:
                yield from commands(below, f"{path} {name}")


def operand(argument: click.Argument) -> str:
    name = argument.human_readable_name
    return argument.metavar or (name if argument.required else f"[{name}]") + "..." * (argument.nargs < 0)


def option(one: click.Option) -> str:
    """A row that is the same for every version of click, whose own wording changes."""
    value = "" if one.is_flag else one.metavar or "|".join(getattr(one.type, "choices", ())) or str(one.name).upper()
    cells = (
        f"`{' '.join([', '.join([*one.opts, *one.secondary_opts]), value]).strip()}`",
        (one.help or "") + (f" Default: {one.default}." if one.show_default else "") + " Required." * one.required,
    )
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |\n"


def table(family: Family) -> Iterator[str]:
    yield "| type | key | what it is | write | if left out |"
    yield "| --- | --- | --- | --- | --- |"
    for name, section in Types(family, lambda _: {}).items():
        defaults = family.module(name).Params._field_defaults
        label = name
        for key, one in section.keys.items():
            if key != "type":
                left_out = one.without or ("must be there" if one.required else f"`{defaults[key]}`")
                yield f"| {label} | `{key}` | {one.what} | {example(one.shape)} | {left_out} |"
                label = ""


def example(shape: Any) -> str:
    """How a value of this shape is written."""
    if isinstance(shape, (ListOf, Named)):
        return f"{'a list of' if isinstance(shape, ListOf) else 'names, each with'}: {example(shape.item)}"
    if isinstance(shape, Integer):
        return "a whole number" if shape == Integer() else shape.bounds
    if isinstance(shape, Scalar):
        return " or ".join(getattr(shape.kind, "allowed", ())) or shape.kind.example
    return "a mapping"
