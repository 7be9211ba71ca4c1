"""Three real services, of which the third is behind a WAN that is slow, and then down."""

import contextlib

from lab.replication.service_nodes import KIB, MIB, Replica, ServiceNode
from sundog.failfast.server import now
from sundog.replication.duties import FinalRequest, StandbyPace


def await_new_round(replica, *nodes):
    replica.write("/db", "table")
    written_at = now()
    replica.until(lambda: all((replica.progress(node).taken_at or 0) > written_at for node in nodes))


def send_final_round(replica, node):
    replica.assign(active=False, final=FinalRequest(node.name, (node.name,), "stop"))
    return replica.until(lambda: (final := replica.report().final) and final.token == node.name and final)


def test_the_wan_delays_no_local_round_and_no_takeover_costs_a_full_copy(zfs_host, service_nodes):
    n1, n2 = service_nodes
    with (
        contextlib.closing(ServiceNode(zfs_host, "n3")) as n3,
        contextlib.closing(Replica(zfs_host, (n1, n2, n3))) as replica,
    ):
        replica.create("/db")
        replica.start(every_s=0.5)
        await_new_round(replica, n2, n3)
        first_copies = n1.log.count("full copy")

        replica.assign(paces=(StandbyPace("n3", 0.5, KIB, "n3"),))
        await_new_round(replica, n2)
        replica.write("/db", "bulk", 4 * MIB)
        written_at = now()
        await_new_round(replica, n2)
        assert replica.progress(n3).taken_at < written_at
        replica.switch_over()
        await_new_round(replica, n1)

        n3.relay.silence_after(0)
        replica.fail_over()
        for _ in range(3):
            await_new_round(replica, n2)
        replica.assign(paces=())
        n3.relay.heal()
        await_new_round(replica, n3)

        replica.assign(paces=(StandbyPace("n3", 3600.0),))
        for _ in range(3):
            await_new_round(replica, n2)
        replica.stop()
        replica.start(n3)
        await_new_round(replica, n1, n2)
        assert sum(node.log.count("full copy") for node in replica.nodes) == first_copies

        replica.stop()
        assert send_final_round(replica, n1).round == send_final_round(replica, n2).round != 0
