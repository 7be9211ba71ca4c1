"""Operations on secrets. No reply and no journal entry contains the value of a secret."""

import json
import time
from typing import Any

from sundog.control.operation_table import BadRequest
from sundog.daemon.operations import Answer, ClientCall, one_line
from sundog.messages import msg
from sundog.secret import credential_files, validation
from sundog.secret.store import MISSING, OUTDATED, REMOVED, SecretVersion, parse_updates, parse_versions

#: The state of a secret on a node that does not respond.
UNKNOWN = "unknown"

States = dict[str, tuple[SecretVersion, str]]


async def set_secret(call: ClientCall, name: str, value: str, dry_run: bool, by: str) -> Answer:
    text = validation.normalise(value.encode(errors="surrogatepass"), msg("the value"))
    return await _change_secret(call, name, text, False, dry_run, by)


async def remove_secret(call: ClientCall, name: str, force: bool, dry_run: bool, by: str) -> Answer:
    return await _change_secret(call, name, None, force, dry_run, by)


async def _change_secret(call: ClientCall, name: str, value: str | None, force: bool, dry_run: bool, by: str) -> Answer:
    daemon = call.daemon
    secrets = call.daemon.secret_replicator
    name = validation.parse_name(name)
    credential_files.check_against(daemon.rollout.cluster, name, value is None, force)
    credential_files.check_value(daemon.rollout.cluster, name, value)
    await secrets.call(secrets.store.check_change, name, value)
    states, unreached = await _gather_states(call)
    errors = {node: unreached.get(node, "") for node in daemon.peers.others()}
    changed = False
    if not dry_run:
        call.log_request(
            by, msg("remove secret {name}", name=name) if value is None else msg("set secret {name}", name=name)
        )
        newest = max((node_states[name][0] for node_states in states.values() if name in node_states), default=None)
        changed = await secrets.call(secrets.store.change, name, value, one_line(by) or msg("a program"), newest)
        errors = await secrets.send_to_all()
        secrets.on_changed()
    up = daemon.members()
    hosts = {node: {"error": error, "up": node in up} for node, error in errors.items()}
    hosts[daemon.name] = {"error": "", "up": True}
    return {
        "ok": True,
        "name": name,
        "file": secrets.store.path(name),
        "hosts": dict(sorted(hosts.items())),
        "changed": changed,
    }


async def _gather_states(call: ClientCall) -> tuple[dict[str, States], dict[str, str]]:
    """Return the secrets of each node that responds, and the error of each other node."""
    daemon = call.daemon
    states = {daemon.name: await daemon.secret_replicator.call(daemon.secret_replicator.store.states)}
    unreached = {}
    for node, reply in (await daemon.peers.ask_all({"op": "secret-offer", "versions": "{}"})).items():
        if reply["ok"]:
            versions = parse_versions({name: pair[0] for name, pair in reply["states"].items()})
            states[node] = {name: (version, reply["states"][name][1]) for name, version in versions.items()}
        else:
            unreached[node] = reply["error"]
    return states, unreached


async def list_secrets(call: ClientCall) -> Answer:
    states, unreached = await _gather_states(call)
    cluster = call.daemon.rollout.cluster
    store = call.daemon.secret_replicator.store
    rows = []
    paths = {store.path(name) for node_states in states.values() for name in node_states}
    in_use = await call.daemon.secret_replicator.call(credential_files.find_named_paths, paths, cluster, cluster.files)
    for name in sorted({name for node_states in states.values() for name in node_states}):
        newest = max(node_states[name][0] for node_states in states.values() if name in node_states)
        if newest.digest:
            rows.append(
                {
                    "name": name,
                    "file": store.path(name),
                    "in_use": store.path(name) in in_use,
                    "by": newest.author,
                    "time": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(newest.stamp // 1_000_000)),
                    "hosts": {node: _state_on_node(states.get(node), name, newest) for node in cluster.nodes},
                }
            )
    return {"ok": True, "secrets": rows, "unreached": unreached}


def _state_on_node(node_states: States | None, name: str, newest: SecretVersion) -> str:
    if node_states is None:
        return UNKNOWN
    version, state = node_states.get(name, (newest, MISSING))
    if state == REMOVED:
        return MISSING
    return state if version == newest else OUTDATED


async def compare_versions(call: ClientCall, versions: str) -> Answer:
    secrets = call.daemon.secret_replicator
    return {
        "ok": True,
        "wanted": await secrets.call(secrets.store.wanted, parse_versions(_parse_json(versions))),
        "states": await secrets.call(secrets.store.states),
    }


async def store_updates(call: ClientCall, updates: str, node: str) -> Answer:
    await call.daemon.secret_replicator.receive(parse_updates(_parse_json(updates)), one_line(node))
    return {"ok": True}


def _parse_json(text: str) -> Any:
    try:
        return json.loads(text)
    except (ValueError, RecursionError):
        raise BadRequest(msg("the list of secrets is not JSON")) from None


HANDLERS = {
    "secret-set": set_secret,
    "secret-remove": remove_secret,
    "secrets": list_secrets,
    "secret-offer": compare_versions,
    "secret-store": store_updates,
}
