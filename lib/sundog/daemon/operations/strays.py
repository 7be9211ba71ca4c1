"""Operations by which coordinators ask each other about strays (daemon/strays/)."""

from collections.abc import Sequence

from sundog.daemon.operations import Answer, ClientCall


async def check_strays(call: ClientCall, group: str, resources: Sequence[str] = ()) -> Answer:
    return await call.daemon.stray_survey.check_here(group, resources)


async def check_activity(call: ClientCall, group: str, resource: str) -> Answer:
    configured = call.daemon.cluster.groups.get(group)
    member = configured.find_resource(resource) if configured else None
    return {"ok": True, "active": None if member is None else await call.daemon.stray_scanner.is_active(group, member)}


async def exchange_probe_facts(call: ClientCall, group: str, probe: str, facts: list[str], run: bool) -> Answer:
    return {"ok": True, **await call.daemon.stray_scanner.probes.answer_standby(group, probe, facts, run)}


HANDLERS = {"check-strays": check_strays, "check-activity": check_activity, "probe-facts": exchange_probe_facts}
