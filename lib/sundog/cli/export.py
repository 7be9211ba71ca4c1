"""`sundog export`: writes the configuration to files, for editing, safekeeping or as a template for another cluster."""

import os
from collections.abc import Mapping
from pathlib import Path

import click

from sundog.atomic_files import write_atomically
from sundog.cli.parts import completion, config_change, dialogue, export_version_comment
from sundog.cli.parts._option_conflicts import refuse_without
from sundog.cli.parts.command_context import EXITS, Failed, Session, json_option, pass_session
from sundog.config.fields import BadValue
from sundog.config.install import FILE, file_mode, path_inside
from sundog.config.load import parse, read_text_file
from sundog.config.rename_overlay import Overlay
from sundog.config.script_files import file_bytes
from sundog.errors import ConfigProblem
from sundog.messages import msg, strerror
from sundog.resource import parameters


@click.command(epilog=EXITS)
@click.argument("directory", type=click.Path(file_okay=False), required=False)
@click.option("--version", type=click.IntRange(1), help="Export an earlier version; see 'sundog rollback --list'.")
@click.option("--overlay", type=click.Path(), metavar="FILE", help="Replace names and addresses as specified in FILE.")
@click.option(
    "--from",
    "origin",
    type=click.Path(),
    metavar="FILE",
    callback=completion.resolve_config_path,
    help="Read the configuration from this file; no cluster is needed.",
)
@click.option("--force", is_flag=True, help="Overwrite files in DIRECTORY.")
@json_option
@pass_session
def command(
    session: Session,
    directory: str | None,
    version: int | None,
    overlay: str | None,
    origin: str | None,
    force: bool,
) -> None:
    """Export the configuration and its files to DIRECTORY.

    Without DIRECTORY, cluster.yaml is printed. Keys and password files are never exported. The first line records the
    active version, so that 'sundog apply' refuses the file if another change has been applied since.

    \b
    An overlay turns the configuration into one for another cluster:
      cluster: shop2
      names: {n1: m1, n2: m2}
      addresses: {10.0.0.0/24: 10.2.0.0/24}

    \b
    Examples:
      sundog export new
      sundog export shop2 --overlay shop2.yaml
    """
    if not directory:
        refuse_without("DIRECTORY", "force")
    if origin and version:
        raise click.UsageError(msg("--from and --version exclude each other"))
    exported = (
        config_change.source_texts(config_change.load_file(session, origin)[0])
        if origin
        else session.control.ask(op="export", version=version)
    )
    source = exported["source"]
    files = exported["files"]
    if overlay:
        source, files = apply_overlay(overlay, source, files)
    elif not origin:
        status = session.control.status()
        base = status["config_version"] if version else exported["version"]
        name = status["cluster"]
        source = f"{export_version_comment.format_stamp(base, name)}\n{export_version_comment.split(source, name)[0]}"
    answer = {"ok": True, "version": exported.get("version"), "source": source, "files": files}
    if directory:
        written = write_files(directory, {**files, FILE: source}, force)
        session.print_result(msg("wrote {path}", path=", ".join(written)), {**answer, "written": written})
    elif session.json:
        session.print_result("", answer)
    else:
        session.close()
        click.echo(source.encode(), nl=False)
        if files:
            dialogue.echo(
                "sundog: " + msg("name a directory to get {files} as well", files=", ".join(files)),
                err=True,
            )


def apply_overlay(overlay: str, source: str, files: Mapping[str, str]) -> tuple[str, dict[str, str]]:
    """Apply the overlay file to a configuration. Raises ConfigProblem if the overlay or the result is invalid."""
    try:
        result = Overlay(read_text_file(Path(overlay)), overlay).apply_to(source, files)
    except BadValue as error:
        raise ConfigProblem(error.what, error.remedy) from error
    parse(
        result.source,
        name=msg("{file} with {overlay}", file=FILE, overlay=overlay),
        types=parameters(),
        files=result.files,
    )
    if result.kept:
        dialogue.echo(
            "sundog: " + msg("warning: both clusters will use {addresses}", addresses=", ".join(result.kept)), err=True
        )
    return result.source, result.files


def write_files(directory: str, texts: Mapping[str, str], force: bool) -> list[str]:
    """Write the files into `directory`, and return their paths. Raises Failed."""
    paths = {path_inside(directory, name): text for name, text in texts.items()}
    existing = [path for path in paths if os.path.lexists(path)]
    if existing and not force:
        raise Failed(
            msg("{path} exists", path=existing[-1]), msg("name another directory, or overwrite it with --force")
        )
    try:
        for path, text in paths.items():
            os.makedirs(os.path.dirname(path), 0o755, exist_ok=True)
            write_atomically(path, file_bytes(text), file_mode(directory, path))
    except OSError as error:
        raise Failed(
            msg("{file}: {error}", file=error.filename or directory, error=strerror(error)),
            msg("name another directory"),
        ) from error
    return list(paths)
