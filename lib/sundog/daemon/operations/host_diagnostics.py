"""Operations that examine one host, for an operator who has no shell there."""

from sundog.daemon.operations import Answer, ClientCall
from sundog.messages import msg

TIMEOUT_S = 300.0
_TRANSFER_TIMEOUT_S = 30.0


async def check_host(call: ClientCall, node: str) -> Answer:
    if node not in ("", call.daemon.name):
        return await _forward(call, node)
    return {"ok": True, **await call.daemon.child_runner.call("sundog.support.host_check:of_this_host", TIMEOUT_S)}


async def collect_bundle(call: ClientCall, node: str, anonymous: bool, by: str) -> Answer:
    if node not in ("", call.daemon.name):
        return await _forward(call, node)
    call.log_request(by, msg("collect the logs of {node}", node=call.daemon.name))
    return {
        "ok": True,
        **await call.daemon.child_runner.call(
            "sundog.support.bundle:for_download", TIMEOUT_S, control=call.control.path, anonymous=anonymous
        ),
    }


async def _forward(call: ClientCall, node: str) -> Answer:
    return await call.daemon.peers.ask(node, {**call.params, "op": call.name}, TIMEOUT_S + _TRANSFER_TIMEOUT_S)


HANDLERS = {"check-host": check_host, "collect": collect_bundle}
