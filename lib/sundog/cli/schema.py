"""`sundog schema`: prints the JSON Schema of cluster.yaml, for editors."""

import click

from sundog.cli.parts.command_context import EXITS, as_json, json_option


@click.command(epilog=EXITS)
@json_option
def command() -> None:
    """Print the JSON Schema of cluster.yaml.

    The output is the same with and without --json. With the schema, an editor can complete keys and mark errors. An
    editor that uses the YAML language server (VS Code, Vim, Emacs) finds the schema through this first line in
    cluster.yaml:

    \b
      # yaml-language-server: $schema=cluster.schema.json

    \b
    Example:
      sundog schema > cluster.schema.json
    """
    from sundog.console.builder.schema_defaults import build_editor_schema

    click.echo(as_json(build_editor_schema("A Sundog cluster")))
