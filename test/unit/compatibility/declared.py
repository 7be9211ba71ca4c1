"""The public names that a Sundog source tree declares, one line for each."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import click

from sundog.cli.main import sundog
from sundog.config import schema, schema_shapes
from sundog.console import main as console_main
from sundog.console.app import create_application
from sundog.console.metrics import METRICS
from sundog.control.operation_table import OPERATIONS, REQUIRED
from sundog.resource import parameters
from sundog.witness import main as witness_main


def collect(tree: Path) -> dict[str, set[str]]:
    """Return the lines of each list. `tree` is the source tree whose lib/ is being imported."""

    return {
        "commands": {*programs(tree), *commands(sundog, "sundog"), *daemon_options()},
        "schema": set(schema_keys(schema.cluster_shape(parameters()), "")),
        "operations": set(operations()),
        "routes": set(routes()),
        "metrics": set(metrics()),
        "services": set(services(tree)),
    }


def programs(tree: Path) -> Iterator[str]:
    for folder in ("bin", "smf"):
        yield from (f"{folder}/{path.name}" for path in (tree / folder).iterdir() if path.is_file())


def commands(command: Any, path: str) -> Iterator[str]:
    """Yield a command, its options, its arguments and its subcommands. Callers know an argument only by position."""
    yield path
    arguments = [one for one in command.params if isinstance(one, click.Argument)]
    for position, argument in enumerate(arguments, 1):
        yield f"{path} <argument {position}>"
        if argument.nargs == -1:
            yield f"{path} <argument {position}> ..."
    for option in (one for one in command.params if isinstance(one, click.Option)):
        for spelling in (*option.opts, *option.secondary_opts):
            yield f"{path} {spelling}" if option.is_flag or option.count else f"{path} {spelling} VALUE"
            yield from (f"{path} {spelling} = {choice}" for choice in getattr(option.type, "choices", ()))
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            yield from commands(command.get_command(context, name), f"{path} {name}")


def daemon_options() -> Iterator[str]:
    for program, module in (("sundogd", witness_main), ("sundog-console", console_main)):
        for action in module.build_parser()._actions:
            for spelling in action.option_strings:
                yield f"{program} {spelling}" if action.nargs == 0 else f"{program} {spelling} VALUE"


def schema_keys(shape: Any, path: str) -> Iterator[str]:
    """Yield the keys below `path` and the fixed values that they accept.

    `*` stands for a name that the operator chooses, `[]` for the items of a list, and `<zpool>` for `type: zpool`.
    """

    if isinstance(shape, schema_shapes.Section):
        for name, key in shape.keys.items():
            child = f"{path}.{name}" if path else name
            yield child if key.required else f"{child} (optional)"
            yield from schema_keys(key.shape, child)
    elif isinstance(shape, schema_shapes.Typed):
        for name, section in shape.kinds.items():
            yield from schema_keys(section, f"{path}<{name}>")
    elif isinstance(shape, schema_shapes.Named):
        yield from schema_keys(shape.item, f"{path}.*")
    elif isinstance(shape, schema_shapes.ListOf):
        yield from schema_keys(shape.item, f"{path}[]")
    elif isinstance(shape, schema_shapes.Scalar):
        yield from (f"{path} = {value}" for value in getattr(shape.kind, "allowed", ()))
    elif hasattr(shape, "section"):
        yield from schema_keys(shape.section, path)


def operations() -> Iterator[str]:
    """Yield the operations of the control socket, their parameters, and the fixed values of those."""

    for name, operation in OPERATIONS.items():
        yield name
        for key, parameter in operation.words.items():
            yield f"{name} {key}" if parameter.default is REQUIRED else f"{name} {key} (optional)"
            yield from (f"{name} {key} = {value}" for value in parameter.allowed)


def routes() -> Iterator[str]:
    """Yield the console's routes, without the static files that only its own page loads."""

    for route in create_application(None).routes:
        if not route.path.startswith("/static/"):
            yield from (f"{method} {route.path}" for method in route.methods)


def metrics() -> Iterator[str]:

    for name, (labels, _) in METRICS.items():
        yield f"sundog_{name}"
        yield from (f"sundog_{name} {label}" for label in labels.split())


def services(tree: Path) -> Iterator[str]:
    """Yield the SMF services of the manifests, and the instances that the manifests create."""
    for manifest in (tree / "manifests").rglob("*.xml"):
        for service in ElementTree.parse(manifest).iter("service"):
            fmri = f"svc:/{service.get('name')}"
            yield fmri
            yield from (f"{fmri}:default" for _ in service.iter("create_default_instance"))
            yield from (f"{fmri}:{instance.get('name')}" for instance in service.iter("instance"))
