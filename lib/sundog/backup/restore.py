"""Plans a restore on this host, and carries it out. All checks that can refuse the restore run during planning."""

import asyncio
import contextlib
import os
from collections.abc import Callable, Collection
from dataclasses import field

from sundog._cautions import stopping_groups
from sundog.backup import (
    clear_quorum_devices,
    included_files,
    ledger_and_vote_files,
    restore_staging,
    user_attr_rights,
    verify,
)
from sundog.backup.clear_quorum_devices import StaleQuorumDevice
from sundog.backup.contents import CONSOLE, KEY, HostFile
from sundog.backup.verify import Backup
from sundog.config import install
from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.config.script_files import file_bytes
from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.peer_requests import PeerClient
from sundog.records import dataclass
from sundog.resource import parameters
from sundog.resource.parts._pool import first_import_after_restore
from sundog.secret.store import SecretStore
from sundog.system.run import Run

#: The ways in which a restore handles the votes. REJOIN keeps them, because another node still has the ledger.
RESET = "reset"
KEEP = "keep"
REJOIN = "rejoin"


@dataclass(frozen=True)
class RestoreOptions:
    """The operator's choices. `votes` is RESET, KEEP, or "" to decide from the state that is found."""

    votes: str = ""
    force: Collection[str] = ()


@dataclass
class RestorePlan:
    """The changes that a restore will make.

    `cluster` is the backup's configuration, or the active one on `survivor`. `files` are the files that are not in
    place yet.
    """

    backup: Backup
    node: str
    cluster: Cluster
    votes: str = RESET
    survivor: str = ""
    discards_own_votes: bool = False
    files: list[HostFile] = field(default_factory=list)
    replaced: list[str] = field(default_factory=list)
    holders: list[StaleQuorumDevice] = field(default_factory=list)
    holders_snapshot: tuple[object, ...] = ()
    warnings: list[str] = field(default_factory=list)


def make_plan(
    backup: Backup,
    options: RestoreOptions,
    coordinator_runs: bool,
    run: Run,
    cleanup: contextlib.ExitStack,
    step: Callable[[str], None],
) -> RestorePlan:
    """Plan the restore. `cleanup` closes the connections to quorum devices, and `step` shows progress.

    Raises SundogError.
    """
    cluster = backup.cluster
    has_key = verify.require_same_cluster(
        backup,
        restore_staging.current_data(os.path.join(install.DIRECTORY, install.FILE)),
        restore_staging.current_data(cluster.key_file),
    )
    verify.require_inactive(coordinator_runs, run)
    plan = RestorePlan(backup, verify.node_name(cluster, options.force), cluster)
    step(msg("asking the other nodes"))
    _decide_on_votes(plan, options.votes)
    _plan_files(plan, has_key)
    if plan.votes == KEEP:
        plan.warnings += _superseded_configuration_warnings(plan)
    if plan.votes == RESET and backup.key is not None:
        step(msg("checking that no cluster uses the quorum devices"))
        survey = clear_quorum_devices.QuorumDeviceSurvey(
            cluster, plan.node, backup.key, backup.data_by_path(), options.force, cleanup
        )
        survey.inspect_all()
        plan.holders = survey.stale
        plan.holders_snapshot = clear_quorum_devices.require_idle(survey.stale)
        plan.warnings += survey.warnings + _outdated_backup_warnings(plan)
    plan.warnings += [
        user_attr_rights.describe_missing(user_rights)
        for user_rights in backup.contents.rights
        if not user_attr_rights.has_account(user_rights.user)
    ]
    return plan


def _decide_on_votes(plan: RestorePlan, wanted: str) -> None:
    try:
        has_own_votes = ledger_and_vote_files.stored_ledger() is not None
    except SundogError:
        if wanted != RESET:
            raise SundogError(
                msg("this host's vote file cannot be read"), msg("remove /var/sundog/ledger, or use --reset-votes")
            ) from None
        has_own_votes = True
    survivor = None if plan.cluster.single else asyncio.run(_find_survivor(plan))
    if survivor is not None:
        plan.survivor, plan.cluster = survivor
        if wanted == RESET:
            raise SundogError(
                msg("the cluster still runs on {node}, so its votes cannot be reset", node=plan.survivor),
                stopping_groups(msg("omit --reset-votes, or disable the coordinator there")),
            )
        if plan.node not in plan.cluster.nodes:
            raise SundogError(
                msg(
                    "the cluster still runs on {survivor}, and {node} is no longer one of its nodes",
                    survivor=plan.survivor,
                    node=plan.node,
                ),
                msg("add the host with 'sundog invite' and 'sundog join'"),
            )
        plan.votes = REJOIN
    else:
        plan.votes = wanted or (KEEP if has_own_votes else RESET)
    plan.discards_own_votes = has_own_votes and plan.votes == RESET


async def _find_survivor(plan: RestorePlan) -> tuple[str, Cluster] | None:
    """Return a node whose coordinator has a ledger, with its configuration, or None.

    Restored nodes that are waiting for this one have no ledger yet.
    """
    assert plan.backup.key is not None
    peers = PeerClient.without_heartbeats(lambda: plan.cluster, plan.node, plan.backup.key, message_ids=True)
    for node, answer in (await peers.ask_all({"op": "quorum"}, within_s=10.0)).items():
        if answer["ok"] and answer["quorum"]["version"]:
            export = await peers.ask(node, {"op": "export"}, 30.0)
            return node, parse(export["source"], name=install.FILE, types=parameters(), files=export["files"])
        if not answer["ok"] and not answer.get("unreachable"):
            raise SundogError(
                msg("a coordinator runs on {node}, and does not accept this backup's key or request", node=node),
                msg(
                    "the backup may be of another cluster, or older than a change of the key; to join that "
                    "cluster, use 'sundog node replace'"
                ),
                answer["error"],
            )
    return None


def _plan_files(plan: RestorePlan, has_key: bool) -> None:
    contents = plan.backup.contents
    same_host = contents.host == os.uname().nodename.split(".")[0]
    files = [
        entry
        for entry in contents.host_files
        if not (entry.kind == KEY and has_key) and (same_host or entry.path not in included_files.CONSOLE_CERTIFICATE)
    ]
    # These records belong to one console, and those that it still has are newer.
    skipped = [path for path in included_files.CONSOLE_STATE if not same_host or os.path.lexists(path)]
    files = [entry for entry in files if entry.path not in skipped]
    if any(entry.path == included_files.CONSOLE_TOKENS for entry in files):
        files = [entry for entry in files if entry.path != included_files.CONSOLE_TOKENS]
        plan.warnings.append(
            msg("the console's tokens are not restored, because some may have been revoked; create them again")
        )
    if not same_host and included_files.CONSOLE_SETTINGS in contents.paths(CONSOLE):
        plan.warnings.append(
            msg(
                "the console's settings are those of {host}; check them with 'sundog-console --check'",
                host=contents.host,
            )
        )
    # cluster.yaml comes last, so that an interrupted restore leaves a fresh host unconfigured.
    for path, text in install.files_to_write(plan.cluster.source, plan.cluster.files, install.DIRECTORY).items():
        mode = install.file_mode(install.DIRECTORY, path)
        files.append(HostFile(path, "configuration", mode, str(os.geteuid()), str(os.getegid()), file_bytes(text)))
    for file in files:
        if included_files.is_system(os.path.realpath(os.path.dirname(file.path))):
            raise SundogError(
                msg("{path} leads into a system directory on this host", path=file.path),
                msg("remove the symbolic link"),
            )
    plan.files = [entry for entry in files if not restore_staging.is_in_place(entry)]
    plan.replaced = [
        entry.path for entry in plan.files if restore_staging.current_data(entry.path) not in (None, entry.data)
    ]
    plan.warnings += [
        msg(
            "{path} belongs to root, because its owner {user}:{user_group} does not exist on this host",
            path=entry.path,
            user=entry.owner,
            user_group=entry.group,
        )
        for entry in plan.files
        if restore_staging.owner_ids(entry) is None
    ]


def _superseded_configuration_warnings(plan: RestorePlan) -> list[str]:
    ledger = ledger_and_vote_files.stored_ledger()
    if ledger is None or ledger.config_digest in ("", plan.cluster.digest):
        return []
    return [
        msg(
            "configuration {version} stays active, and is not that of the backup; when the coordinator has "
            "reinstalled it, 'sundog apply {path}' activates the backup's",
            version=ledger.config_version,
            path=os.path.join(install.DIRECTORY, install.PREVIOUS_SUBDIR, install.FILE),
        )
    ]


def _outdated_backup_warnings(plan: RestorePlan) -> list[str]:
    """Return warnings about changes since the backup that the old ledger reveals."""
    ledger = ledger_and_vote_files.newest_ledger(
        (), *(holder.ledger for holder in plan.holders if holder.ledger is not None)
    )
    if ledger is None:
        return []
    signs = []
    if ledger.config_digest not in ("", plan.cluster.digest):
        signs.append(
            msg(
                "the cluster last ran configuration {config_version}, which is not that of the backup",
                config_version=ledger.config_version,
            )
        )
    known = {thing: value for entry in ledger.groups.values() for thing, value in entry.identities.items()}
    for pool, guid in plan.backup.contents.pools.items():
        last = known.get(f"pool {pool}", guid)
        if guid and last != guid:
            signs.append(
                msg(
                    "pool {pool} last had GUID {last}, and the backup has {guid}: the pool was replaced since",
                    pool=pool,
                    last=last,
                    guid=guid,
                )
            )
    return signs


def execute_plan(plan: RestorePlan, run: Run, record_change: Callable[[bool], None]) -> None:
    """Carry out the plan. Failures that leave the rest usable are added to the plan's warnings. Raises SundogError."""
    contents = plan.backup.contents
    with restore_staging.Staging() as staging:
        staging.add(plan.files)
        clear_quorum_devices.require_unchanged(plan.holders, plan.holders_snapshot)
        for holder in plan.holders:
            holder.clear()
            record_change(True)
        try:
            record_change(first_import_after_restore.pending_pools() != dict(contents.pools))
            first_import_after_restore.mark_pending(contents.pools)
            if plan.votes == RESET:
                record_change(ledger_and_vote_files.move_votes_aside())
        except OSError as error:
            raise SundogError(
                msg("{filename}: {error}", filename=error.filename, error=strerror(error)),
                msg("correct that, then repeat the restore"),
            ) from None
        if plan.cluster.unconfirmed_shares:
            ledger_and_vote_files.store_configuration(plan.cluster)
        record_change(bool(SecretStore().apply(contents.secrets)))
        record_change(bool(plan.files))
        staging.commit()
    changed, failures = user_attr_rights.grant(run, contents.rights)
    record_change(changed)
    plan.warnings += failures
