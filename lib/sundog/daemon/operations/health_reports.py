"""Operations that deliver evidence for the health model, from monitord and from other nodes."""

from collections.abc import Mapping

from sundog.core.member.reachability import Contacts
from sundog.daemon.operations import Answer, ClientCall


async def receive_liveness(call: ClientCall, checked: list[str]) -> Answer:
    call.daemon.health_tracker.liveness.record_keepalive(checked)
    return {"ok": True}


async def exchange_health(call: ClientCall, node: str, message: str) -> Answer:
    return {"ok": True, "message": call.daemon.health_exchange.handle_message(node, message)}


async def list_network_contacts(call: ClientCall) -> Answer:
    watch = call.daemon.network_watch
    await watch.renew_contacts()
    routes = watch.routes.list_routes()
    return {"ok": True, "contacts": _encode_contacts(watch.list_contacts()), "routes": _encode_contacts(routes)}


def _encode_contacts(contacts: Mapping[str, Contacts]) -> Answer:
    return {
        subnet: {
            address: {**contact._asdict(), "changes_s": list(contact.changes_s)}
            for address, contact in by_address.items()
        }
        for subnet, by_address in contacts.items()
    }


HANDLERS = {
    "monitor-alive": receive_liveness,
    "health-exchange": exchange_health,
    "network-contacts": list_network_contacts,
}
