"""Operations that examine one host, for an operator who has no shell there."""

from sundog.daemon.operations import Answer, Call

WITHIN_S = 300.0
_TRANSFER_S = 30.0


async def check_host(call: Call, node: str) -> Answer:
    if node not in ("", call.daemon.name):
        return await _passed_on(call, node)
    return {"ok": True, **await call.daemon.children.call("sundog.support.host_check:of_this_host", WITHIN_S)}


async def collect(call: Call, node: str, anonymous: bool, by: str) -> Answer:
    if node not in ("", call.daemon.name):
        return await _passed_on(call, node)
    call.asked(by, f"collect the logs of {call.daemon.name}")
    return {
        "ok": True,
        **await call.daemon.children.call(
            "sundog.support.bundle:for_download", WITHIN_S, control=call.control.path, anonymous=anonymous
        ),
    }


async def _passed_on(call: Call, node: str) -> Answer:
    return await call.daemon.peers.ask(node, {**call.words, "op": call.name}, WITHIN_S + _TRANSFER_S)


HANDLERS = {"check-host": check_host, "collect": collect}
