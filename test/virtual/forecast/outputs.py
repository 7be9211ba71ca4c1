"""Reads from each output whether the groups of n1 would fail over. Each reader returns the promised groups."""

GROUPS = ("db", "web")


def _has_automatic_standby(machine, nodes):
    configured = machine.cluster.config.nodes
    return any(configured[node].site == configured["n1"].site for node in nodes)


async def read_health(machine):
    health = (await machine.sundog("health", "--json")).json()
    if any(notice["code"] == "failover-blocked" for notice in health.get("notices", ())):
        assert health["health"] != "ok", "disagreement: health is ok, although a fault blocks the failover"
        return set()
    denials = [one for one in health["problems"] if one["code"] in ("no-standby", "maintenance")]
    return set(GROUPS) - {one["subject"]["name"].removeprefix("group ") for one in denials}


async def read_explain(machine):
    replies = {group: (await machine.sundog("explain", group, "--json")).json() for group in GROUPS}
    return {group for group in GROUPS if _has_automatic_standby(machine, replies[group]["standbys"]["ready"])}


async def read_availability(machine):
    """The console shows this reply."""
    rows = (await machine.ask(op="availability"))["groups"]
    return {row["group"] for row in rows if _has_automatic_standby(machine, row["standbys"]["ready"])}


async def read_simulate(machine):
    """Return the target of each promised group."""
    groups = (await machine.sundog("simulate", "--fail", "n1", "--json")).json()["groups"]
    return {group: outcome["to"] for group, outcome in groups.items() if outcome["outcome"] == "moves"}


async def read_preflight(machine):
    rows = (await machine.sundog("preflight", "--json")).json()["preflight"]
    ready = []
    for row in rows:
        obstacles = {one["code"] for one in row["findings"] if one["severity"] in ("error", "unknown")}
        assert row["state"] != "ready" or obstacles <= {"in-maintenance"}, f"disagreement: {row}"
        if row["state"] != "active" and not obstacles:
            ready.append(row)
    return {row["group"] for row in ready if _has_automatic_standby(machine, [row["node"]])}


async def read_risks(machine):
    """Return, by output, the groups whose next start is at risk. Health comes first, as below."""
    problems = (await machine.sundog("health", "--json")).json()["problems"]
    status = (await machine.sundog("status")).out
    rows = (await machine.sundog("preflight", "--node", "n1", "--json")).json()["preflight"]
    return {
        "health": {one["group"] for one in problems if one["code"] == "next-start-at-risk"},
        "status": {group for group in GROUPS if f"the next start of {group}." in status},
        "preflight": {row["group"] for row in rows if any(one["severity"] == "warning" for one in row["findings"])},
    }


#: A preflight comes last, because it checks the nodes afresh and so would correct the other outputs.
READERS = (read_health, read_explain, read_availability, read_simulate, read_preflight)
