"""The operator hears of every outage in time, with its groups and its cause, and of no recovery before it is true."""

import asyncio

from virtual.alerts import ALERTS
from virtual.availability.service import SHAPES, Service
from virtual.cluster import run_cluster


def run_with_alerts(tmp_path, shape, scene):
    async def play(cluster):
        service = Service(cluster)
        cluster.boot()
        service.poll()
        await service.settle()
        assert not cluster.mailbox
        await scene(service, cluster.mailbox)

    run_cluster(tmp_path, SHAPES[shape] + ALERTS, play, boots=False, within_s=86400.0)


def test_the_survivor_reports_the_loss_of_the_owner(tmp_path):
    async def scene(service, mailbox):
        service.cut_power(service.owner)
        await asyncio.sleep(60)
        assert [(mail.sender, mail.message.groups) for mail in mailbox] == [(service.owner.name, ["db"])]

    run_with_alerts(tmp_path, "witness", scene)
