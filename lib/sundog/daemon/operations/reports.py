"""Operations that deliver evidence for the health model, from monitord and from other nodes."""

from sundog.daemon.operations import Answer, Call


async def monitor_alive(call: Call, checked: list[str]) -> Answer:
    call.daemon.watched.liveness.alive(checked)
    return {"ok": True}


async def health_exchange(call: Call, node: str, message: str) -> Answer:
    return {"ok": True, "message": call.daemon.exchange.answer(node, message)}


HANDLERS = {"monitor-alive": monitor_alive, "health-exchange": health_exchange}
