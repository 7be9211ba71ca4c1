"""An operator who runs commands on three coordinators with two groups."""

import json

import pytest

from virtual import three_nodes
from virtual.resources import Task

MORE = """  web2:
    nodes: [n2, n1]
    resources:
      app: {type: task, start: second}
"""


class Operator:
    def __init__(self, cluster):
        self.cluster = cluster

    async def run_command(self, *words, on="n3"):
        ran = await self.cluster[on].sundog(*words)
        return ran.status, ran.out + ran.err

    async def run_json(self, *words, on="n3"):
        return json.loads((await self.run_command(*words, "--json", on=on))[1].splitlines()[0])

    def file(self, text):
        path = self.cluster.tmp_path / "new.yaml"
        path.write_text(text)
        return path

    async def wait_for_version(self, version):
        def has(run):
            ledger = run.node.ledger
            return (
                ledger.version > 0
                and run.daemon.rollout.version == version
                and len(ledger.members) == 3
                and [one.state for one in ledger.groups.values()].count("online") == len(run.node.cluster.groups)
            )

        await self.cluster.until(lambda: all(has(one.run) for one in self.cluster.machines), 60)


@pytest.fixture
def play(tmp_path, monkeypatch):
    monkeypatch.setattr(
        three_nodes,
        "SOURCE",
        three_nodes.SOURCE.replace("timeout: 2s", "timeout: 3s") + MORE.replace("{", "{{").replace("}", "}}"),
    )
    monkeypatch.setattr("sundog.resource.parameters", lambda: {"task": Task})

    def run(scene):
        async def with_operator(cluster):
            operator = Operator(cluster)
            await operator.wait_for_version(1)
            await scene(cluster, operator)

        three_nodes.run_on_three_nodes(tmp_path, with_operator)

    return run
