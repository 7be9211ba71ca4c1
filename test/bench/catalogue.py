"""The parts of test/bench/run. Each has one table in docs/developer/measurements.md, which describes its method."""

from typing import NamedTuple

README = "README.md"


class Part(NamedTuple):
    """`function` is in bench.parts. It takes a `Plan`, and returns `Figures`."""

    function: str
    minutes: int
    summary: str
    needs_lab: bool = True
    has_release: bool = True
    has_intervals: bool = False
    quoted_in: str = ""


PARTS = {
    "database": Part("failover:measure_database", 5, "a database's failover, beside Pacemaker", quoted_in=README),
    "zone": Part("failover:measure_zone", 5, "a zone's failover", quoted_in=README),
    "address": Part("address:measure_failover", 3, "an address's failover, beside Pacemaker and keepalived"),
    "database-moves": Part("switchover:measure_database", 8, "a database's switchover", has_intervals=True),
    "zone-moves": Part("switchover:measure_zone", 9, "a zone's switchover", has_intervals=True),
    "floor": Part("plain_script:measure", 4, "a start and a stop, beside a plain script", has_release=False),
    "idle": Part("address:measure_idle", 2, "the CPU of idle daemons, beside Pacemaker"),
    "memory": Part("memory:measure", 2, "the memory of an idle owner"),
    "nodes": Part("nodes:measure", 5, "a cluster of 32 nodes"),
    "status": Part("status:measure", 3, "the status of 100 and of 500 groups", needs_lab=False),
    "configuration": Part(
        "configuration:measure",
        1,
        "reading a configuration of 500 groups",
        needs_lab=False,
        quoted_in="docs/reference/configuration.md",
    ),
    "package": Part("package:measure", 1, "the package's size", needs_lab=False, quoted_in="docs/reference/package.md"),
    "witness": Part("witness:measure", 1, "a witness for ten clusters", needs_lab=False),
    "datasets": Part(
        "datasets:measure", 3, "a replica of 300 datasets", has_release=False, quoted_in="docs/reference/replicas.md"
    ),
    "leader": Part(
        "leader:measure",
        4,
        "the leader's failure, in virtual time",
        needs_lab=False,
        has_release=False,
        quoted_in="docs/quorum.md and docs/quorum.ja.md",
    ),
}
