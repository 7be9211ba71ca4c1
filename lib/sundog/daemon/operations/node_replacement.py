"""The operation that replaces a node with a reinstalled host."""

from sundog import polling
from sundog.core.messages.requests import ReplaceNode
from sundog.daemon.config_changes import version_list_sync
from sundog.daemon.operations import Answer, ClientCall
from sundog.errors import SundogError
from sundog.messages import msg

_LEDGER_TIMEOUT_S = 8.0
_POLL_S = 0.05


async def replace_node(call: ClientCall, node: str, dry_run: bool, by: str, comment: str) -> Answer:
    daemon = call.daemon
    origin = call.origin(by, comment)
    if node not in daemon.rollout.cluster.nodes:
        raise SundogError(
            msg("there is no node {node}", node=node),
            msg("'sundog node list' shows the nodes; 'sundog invite' adds one"),
        )
    if not dry_run:
        call.log_request(by, msg("replace node {node}", node=node))
        await daemon.rollout.save_to_history()
    version = daemon.node.ledger.config_version
    try:
        reply = await daemon.request(ReplaceNode(node, version, dry_run))
    except SundogError as error:
        if daemon.node.leader is None:
            error.remedy = msg("a replacement needs quorum; if the other votes are lost too, see 'sundog quorum force'")
        raise
    if dry_run:
        return {**reply, "version": version}
    await polling.wait_until_async(lambda: daemon.node.ledger.config_version != version, _LEDGER_TIMEOUT_S, _POLL_S)
    await version_list_sync.record_version(
        daemon, version + 1, daemon.rollout.cluster.digest, msg("node replaced: {node}", node=node), origin
    )
    await daemon.rollout.save_to_history()
    return {**reply, "version": version + 1}


HANDLERS = {"node-replace": replace_node}
