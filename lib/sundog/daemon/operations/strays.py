"""Operations by which coordinators ask each other about strays (daemon/strays/)."""

from sundog.daemon.operations import Answer, Call


async def check_strays(call: Call, group: str) -> Answer:
    return await call.daemon.survey.check_here(group)


async def probe_facts(call: Call, group: str, probe: str, facts: list[str], run: bool) -> Answer:
    return {"ok": True, **await call.daemon.strays.probes.answer_standby(group, probe, facts, run)}


HANDLERS = {"check-strays": check_strays, "probe-facts": probe_facts}
