"""Operations by which coordinators ask each other about strays (daemon/strays/)."""

from sundog.daemon.operations import Answer, ClientCall


async def check_strays(call: ClientCall, group: str) -> Answer:
    return await call.daemon.survey.check_here(group)


async def exchange_probe_facts(call: ClientCall, group: str, probe: str, facts: list[str], run: bool) -> Answer:
    return {"ok": True, **await call.daemon.strays.probes.answer_standby(group, probe, facts, run)}


HANDLERS = {"check-strays": check_strays, "probe-facts": exchange_probe_facts}
