"""`sundog init --single` and `sundog init --as-witness`: configure this host, and start its services."""

import os
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from typing import Any

import click

from sundog import platforms, polling
from sundog.cli.parts.command_context import Session, TimedOut
from sundog.config import witness_config
from sundog.config.fields import BadValue
from sundog.control.client import PACEMAKER_FILE, NoDaemon
from sundog.errors import SundogError
from sundog.joining import witness_init
from sundog.joining.node_paths import NodePaths
from sundog.joining.single_init import ensure_single_config
from sundog.messages import join, msg, strerror
from sundog.net.key_files import load_key
from sundog.platforms.installation import ServiceChanges
from sundog.resource._callers.platform_limits import require_supported
from sundog.system.run import run

_START_TIMEOUT_S = 180.0
_POLL_S = 0.2


def set_up_single(session: Session, places: NodePaths, name: str | None, with_console: bool) -> None:
    """Write what a single host lacks, start its services, and wait until the coordinator takes requests."""
    installation = platforms.of_operating_system().installation
    session.record_change(False)
    installation.prepare_node(run, with_console)
    if os.path.exists(PACEMAKER_FILE):
        raise SundogError(
            msg(
                "this host runs the Pacemaker agent ({file}), so it cannot also run in single mode",
                file=PACEMAKER_FILE,
            ),
            msg("after an upgrade, run 'sundog init --pacemaker'"),
        )
    cluster, is_new = ensure_single_config(name, places, session.control)
    session.record_change(is_new)
    require_supported(cluster)
    session.step(msg("starting Sundog"))
    changes = ServiceChanges(written=(places.file,) if is_new else ()) + installation.install_node(run)
    session.record_change(changes.is_change)
    _wait_for_coordinator(session)
    if with_console:
        changes += installation.install_console(run)
    closing = [msg("Sundog runs on this host in single mode, as {cluster}", cluster=cluster.name)]
    if not cluster.groups:
        closing.append(msg("next: add a group to a copy of {file}, and run 'sundog apply COPY'", file=places.file))
    report_changes(session, changes, closing, {"cluster": cluster.name, "mode": "single", "file": places.file})


def _wait_for_coordinator(session: Session) -> None:
    for _ in polling.attempts(_START_TIMEOUT_S, _POLL_S):
        try:
            leader = session.control.status().get("leader")
        except NoDaemon:
            leader = None
        platforms.current().installation.require_node_running(run)
        if leader:
            return
        session.step(msg("waiting for the coordinator"))
    raise TimedOut(
        msg("the coordinator is not ready after {start_timeout_s:g} s", start_timeout_s=_START_TIMEOUT_S),
        msg("see 'sundog status'"),
    )


def set_up_witness(
    session: Session, places: NodePaths, cluster: str | None, key: str | None, listen: str | None
) -> None:
    """Write what a witness host lacks, and start the witness."""
    try:
        server = None if listen is None else witness_init.parse_listen(listen)
    except BadValue as error:
        raise click.BadParameter(str(error), param_hint="'--listen'") from None
    path = witness_init.config_path(places)
    is_new = not os.path.exists(path)
    if (is_new and key is None) or (key is not None and cluster is None):
        raise click.UsageError(msg("a witness needs the name and the key of a cluster: --name NAME --key FILE"))
    installation = platforms.of_operating_system().installation
    session.record_change(False)
    installation.prepare_witness(run)
    written: list[str] = []
    try:
        if is_new and cluster is not None and key is not None:
            address = witness_init.choose_listen(run, server)
            written = witness_init.write_first_config(places, cluster, key, address, installation.WITNESS_DIRECTORY)
            settings = witness_config.load(path)
        else:
            settings = witness_init.load_existing(places, cluster, server)
            if cluster is not None and key is not None:
                written = witness_init.install_key(key, settings.key_files[cluster])
        session.record_change(bool(written))
        key_files = list(settings.key_files.values())
        for key_file in key_files:
            load_key(key_file)
        changes = installation.install_witness(run, path, settings.directory, key_files)
    except OSError as error:
        raise SundogError(
            msg("{file}: {error}", file=error.filename, error=strerror(error)),
            msg("correct that, then repeat the command"),
        ) from None
    served = list(settings.key_files)
    report_changes(
        session,
        ServiceChanges(written=tuple(written)) + changes,
        [
            msg(
                "the witness of {served} runs on {address} port {port}",
                served=", ".join(served),
                address=settings.address,
                port=settings.port,
            )
        ],
        {"clusters": served, "address": settings.address, "port": settings.port, "file": path},
    )


def report_changes(session: Session, changes: ServiceChanges, closing: Sequence[str], facts: Mapping[str, Any]) -> None:
    """Print what was done to the services, and then the lines of `closing`. `facts` are further fields of the JSON."""
    session.record_change(changes.is_change)
    lines = [
        *(msg("wrote {path}", path=path) for path in changes.written),
        *(msg("enabled {name} at boot", name=name) for name in changes.enabled),
        *(msg("restarted {name}", name=name) for name in changes.restarted),
        *(msg("started {name}", name=name) for name in changes.started),
        *(msg("warning: {text}", text=text) for text in changes.warnings),
        *closing,
    ]
    session.print_result(join("\n", lines), {"ok": True, **facts, **asdict(changes)})
