"""Generates the files that are derived from the source: SMF manifests of resource types, and reference tables."""

import json
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from xml.sax.saxutils import escape, quoteattr

TOP = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TOP / "lib"))

import click  # noqa: E402
from replies_page import render_page, render_type  # noqa: E402

from sundog._facets import FACETS  # noqa: E402
from sundog._interfaces.resource_type import load_type  # noqa: E402
from sundog.cli.main import sundog  # noqa: E402
from sundog.codes import SECTIONS  # noqa: E402
from sundog.config.fields import Word  # noqa: E402
from sundog.config.schema import PluginSections  # noqa: E402
from sundog.config.schema_shapes import Integer, ListOf, Named, Scalar  # noqa: E402
from sundog.control.operation_table import OPERATIONS, REQUIRED, RequestField  # noqa: E402
from sundog.control.replies.table import REPLY_TYPES  # noqa: E402
from sundog.kinds import ALERTS, FENCES, MONITORS, Family  # noqa: E402
from sundog.resource import RESOURCES  # noqa: E402
from sundog.resource._callers.smf_instances import method_line  # noqa: E402

#: Each reference page, and the plugin category whose table it has between `BEGIN` and `END`.
PAGES = {
    "docs/reference/monitors.md": MONITORS,
    "docs/reference/alerts.md": ALERTS,
    "docs/reference/fencing.md": FENCES,
}
#: The directory with a page for each resource type, which has its table between the same marks.
RESOURCE_PAGES = TOP / "docs/reference/resources"
BEGIN = "<!-- written by pkg/generate from the files of the types -->\n"
END = "<!-- end -->\n"
CONTROL = TOP / "docs/reference/control.md"
BEGIN_OPERATIONS = "<!-- written by pkg/generate from lib/sundog/control/operation_table.py -->\n"
EVENTS = TOP / "docs/reference/events.md"
BEGIN_EVENTS = "<!-- written by pkg/generate from lib/sundog/codes -->\n"
PACKAGE = TOP / "docs/reference/package.md"
BEGIN_FACETS = "<!-- written by pkg/generate from lib/sundog/_facets.py -->\n"
COMMANDS = """\
# Commands

<!-- written by pkg/generate from the help of the commands -->

## Common options

Every command takes `--json`, and then prints JSON instead of text. \
Many also take the options below, and say so.

| option | meaning |
| --- | --- |
"""
#: An option that this many commands describe in the same words is described only once.
COMMON_FROM = 10
SUMMARIES = '''\
"""The summary of each subcommand, so that the help need not import them all. Written by pkg/generate; do not edit."""

SUMMARIES = {{
{rows}}}
'''
MANIFEST = """\
<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- Written by pkg/generate; see docs/reference/resources/{name}.md. The coordinator adds instances. -->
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
		<documentation><manpage title='sundog-cluster.yaml' section='5' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
"""


def files() -> dict[Path, str]:
    """Return the expected content of each generated file, by path."""
    manifests = {TOP / f"manifests/resource-{name}.xml": render_manifest(name) for name in RESOURCES.names()}
    pages = {
        TOP / page: replace_section(TOP / page, BEGIN, render_type_table(family)) for page, family in PAGES.items()
    }
    return {
        **manifests,
        **pages,
        **{RESOURCE_PAGES / f"{name}.md": render_resource_page(name) for name in RESOURCES.names()},
        EVENTS: replace_section(EVENTS, BEGIN_EVENTS, render_codes()),
        CONTROL: replace_section(CONTROL, BEGIN_OPERATIONS, render_operations()),
        PACKAGE: replace_section(PACKAGE, BEGIN_FACETS, render_facets()),
        TOP / "docs/reference/replies.md": render_page(),
        TOP / "docs/reference/commands.md": render_commands_page(),
        TOP / "lib/sundog/cli/_summaries.py": SUMMARIES.format(rows="".join(render_summaries())),
    }


def render_manifest(name: str) -> str:
    keys = ("group", "resource", *load_type(name).Params.__annotations__)
    methods = zip(("start", "stop"), load_type(name).METHOD_TIMEOUTS_S)
    return MANIFEST.format(
        name=name,
        title=escape(load_type(name).TITLE),
        duration="contract" if load_type(name).IN_CONTRACT else "transient",
        methods="".join(
            f"\t<exec_method type='method' name='{method}' exec='{method_line(name, method)}' "
            f"timeout_seconds='{limit_s}'/>\n"
            for method, limit_s in methods
        ),
        values="".join(
            f"\t\t<propval name={quoteattr(key)} type='astring' value=''/>\n".replace('"', "'") for key in keys
        ),
    )


def replace_section(page: Path, mark: str, lines: Iterator[str]) -> str:
    """Return the text of a page, with the lines between `mark` and `END` replaced by `lines`."""
    before, begin, rest = page.read_text(encoding="utf-8").partition(mark)
    _, end, after = rest.partition(END)
    if not begin or not end:
        raise SystemExit(f"{page} lacks the comments that mark where its generated table goes")
    return before + mark + "".join(line + "\n" for line in lines) + END + after


def render_facets() -> Iterator[str]:
    yield "| facet | delivers |"
    yield "| --- | --- |"
    yield from (f"| `{facet}` | {purpose} |" for facet, (purpose, _) in FACETS.items())


def render_operations() -> Iterator[str]:
    yield "| op | from | right | required fields | optional fields | purpose | reply |"
    yield "| --- | --- | --- | --- | --- | --- | --- |"
    for name, operation in OPERATIONS.items():
        required = render_fields({key: field for key, field in operation.words.items() if field.default is REQUIRED})
        optional = render_fields(
            {key: field for key, field in operation.words.items() if field.default is not REQUIRED}
        )
        reply = render_type(REPLY_TYPES[name], "replies.md")
        yield (
            f"| `{name}` | {operation.who} | {operation.right} | {required} | {optional} | {operation.description} | "
            f"{reply} |"
        )


def render_fields(fields: dict[str, RequestField]) -> str:
    return ", ".join(f"`{key}`{render_field_type(field)}" for key, field in fields.items()) or "–"


def render_field_type(field: RequestField) -> str:
    """Return the type and the allowed values of a request field in parentheses, or nothing for free text."""
    notes_by_kind = {
        "text": [],
        "texts": ["map of strings"],
        "flag": ["true or false"],
        "number": ["number"],
        "real": ["number"],
        "list": ["list"],
    }
    notes = notes_by_kind[field.kind]
    notes += [" or ".join(field.allowed)] if field.allowed else []
    return f" ({', '.join(notes)})" if notes else ""


def render_codes() -> Iterator[str]:
    for section, listed in SECTIONS.items():
        yield from (
            f"## {section}",
            "",
            "| code | number | severity | who | what happened | what to do |",
            "| --- | --- | --- | --- | --- | --- |",
        )
        for name, code in listed.items():
            yield (
                f"| {name} | {code.number} | {code.severity} | {code.who} | {code.happened} | "
                f"{code.remedy_markdown or '–'} |"
            )
        yield ""


def render_summaries() -> Iterator[str]:
    context = click.Context(sundog)
    for name in sundog.list_commands(context):
        command = sundog.get_command(context, name)
        if command is not None and not command.hidden:
            yield f'    "{name}": {json.dumps(command.get_short_help_str(sys.maxsize))},\n'


def render_commands_page() -> str:
    commands = list(walk_commands(sundog, "sundog"))
    uses = Counter(render_option(option) for command, _ in commands for option in list_options(command))
    common_rows = [row for row, count in uses.items() if count >= COMMON_FROM]
    sections = ("".join(render_command(command, path, common_rows)) for command, path in commands)
    return "".join([COMMANDS, *common_rows, *sections])


def walk_commands(command: click.Command, path: str) -> Iterator[tuple[click.Command, str]]:
    """Yield a command and all its visible subcommands, each with the words that invoke it."""
    yield command, path
    if isinstance(command, click.Group):
        context = click.Context(command, info_name=path)
        for name in command.list_commands(context):
            subcommand = command.get_command(context, name)
            if subcommand is not None and not subcommand.hidden:
                yield from walk_commands(subcommand, f"{path} {name}")


def list_options(command: click.Command) -> list[click.Option]:
    """Return the visible options except `--json`, which every command has."""
    options = [param for param in command.params if isinstance(param, click.Option) and not param.hidden]
    return [option for option in options if option.opts != ["--json"]]


def render_command(command: click.Command, path: str, common_rows: list[str]) -> Iterator[str]:
    """Yield the help of a command, in Markdown."""
    context = click.Context(command, info_name=path, terminal_width=72)
    is_group = isinstance(command, click.Group)
    formatter = context.make_formatter()
    command.format_help_text(context, formatter)
    if command is sundog or command.epilog != sundog.epilog:
        command.format_epilog(context, formatter)
    operands = (
        ["COMMAND"]
        if is_group
        else [render_operand(param) for param in command.params if isinstance(param, click.Argument)]
    )
    yield f"\n## {path}\n\n```\n{' '.join([path, '[OPTIONS]', *operands])}\n\n{formatter.getvalue().rstrip()}\n```\n"
    common = [option for option in list_options(command) if render_option(option) in common_rows]
    own = [option for option in list_options(command) if option not in common]
    if own:
        yield "\n| option | meaning |\n| --- | --- |\n"
        yield from map(render_option, own)
    if common:
        names = ", ".join(f"`{name}`" for option in common for name in (*option.opts, *option.secondary_opts))
        yield f"\n[Common options](#common-options): {names}.\n"


def render_operand(argument: click.Argument) -> str:
    name = argument.human_readable_name
    return argument.metavar or (name if argument.required else f"[{name}]") + "..." * (argument.nargs < 0)


def render_option(option: click.Option) -> str:
    """Return the table row of an option. The row does not use click's own wording, which differs between versions."""
    value = (
        ""
        if option.is_flag
        else option.metavar or "|".join(getattr(option.type, "choices", ())) or str(option.name).upper()
    )
    cells = (
        f"`{' '.join([', '.join([*option.opts, *option.secondary_opts]), value]).strip()}`",
        (option.help or "")
        + (f" Default: {render_default(option)}." if option.show_default else "")
        + " Required." * option.required,
    )
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |\n"


def render_default(option: click.Option) -> str:
    """Return an option's default. For a pair of flags, such as --wait and --no-wait, that is one of the flags."""
    if option.secondary_opts:
        return f"`{option.opts[0] if option.default else option.secondary_opts[0]}`"
    return str(option.default)


def render_resource_page(name: str) -> str:
    """Return the page of a resource type with its current table of keys. A new type gets a page with only that."""
    page = RESOURCE_PAGES / f"{name}.md"
    table = ["| key | meaning | value | default |", "| --- | --- | --- | --- |", *render_keys(RESOURCES, name)]
    if page.exists():
        return replace_section(page, BEGIN, iter(table))
    return f"# {name}\n\n" + BEGIN + "".join(line + "\n" for line in table) + END


def render_type_table(family: Family) -> Iterator[str]:
    yield "| type | key | meaning | value | default |"
    yield "| --- | --- | --- | --- | --- |"
    for name in family.names():
        for index, row in enumerate(render_keys(family, name)):
            yield f"| {'' if index else name} {row}"


def render_keys(family: Family, name: str) -> Iterator[str]:
    """Yield a table row for each key of a type."""
    defaults = family.module(name).Params._field_defaults
    for key, field in PluginSections(family, lambda _: {})[name].keys.items():
        if key != "type":
            default = field.without or ("required" if field.required else f"`{defaults[key]}`")
            yield f"| `{key}` | {field.what} | {describe_value(field.shape)} | {default} |"


def describe_value(shape: Any) -> str:
    """Return a description or an example of a value of this shape."""
    if isinstance(shape, (ListOf, Named)):
        return f"{'a list of' if isinstance(shape, ListOf) else 'names, each with'}: {describe_value(shape.item)}"
    if isinstance(shape, Integer):
        return "a whole number" if shape == Integer() else shape.bounds
    if isinstance(shape, Scalar):
        return " or ".join(shape.kind.allowed) if issubclass(shape.kind, Word) else shape.kind.example
    return "a mapping"
