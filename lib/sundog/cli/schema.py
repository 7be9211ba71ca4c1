"""`sundog schema`: what cluster.yaml may hold, for an editor."""

import click

from sundog.cli.parts.session import EXITS, as_json, json_option


@click.command(epilog=EXITS)
@json_option
def command() -> None:
    """Print the JSON Schema of cluster.yaml, by which an editor completes its keys and marks mistakes.

    It is JSON with and without --json. An editor that has the YAML language server (VS Code, Vim, Emacs) finds it by
    the first line of cluster.yaml:

    \b
      # yaml-language-server: $schema=cluster.schema.json

    \b
    Example:
      sundog schema > cluster.schema.json
    """
    from sundog.config import json_schema, schema
    from sundog.resource import parameters

    click.echo(as_json(json_schema.document(schema.cluster(parameters()), "A Sundog cluster")))
