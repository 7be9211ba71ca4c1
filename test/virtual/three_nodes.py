"""The usual cluster of the coordinator's tests: three nodes and one group, without monitord or automatic restarts."""

from virtual.cluster import VirtualCluster, run_cluster
from virtual.resources import Task

SOURCE = """
cluster: shop
key_file: {key}
timing: {{timeout: 2s}}
nodes:
  n1: {{addresses: [127.0.{net}.1, 127.0.{more}.1]}}
  n2: {{addresses: [127.0.{net}.2, 127.0.{more}.2]}}
  n3: {{addresses: [127.0.{net}.3, 127.0.{more}.3]}}
links:
  private: {{type: lan, network: 127.0.{net}.0/24, port: {port}}}
  public: {{type: lan, network: 127.0.{more}.0/24, port: {port}}}
groups:
  web:
    nodes: [n1, n2, n3]
    resources:
      app: {{type: task, start: "{start}"}}
"""


class ThreeNodes(VirtualCluster):
    has_monitord = False
    restarts_coordinators = False

    def __init__(self, tmp_path, template, types=None):
        self.tmp_path = tmp_path
        self._template = template
        super().__init__(tmp_path, self.text(), types or {"task": Task})

    def text(self, start="/bin/true"):
        return self._template.format(key=self.tmp_path / "key", net=20, more=21, port=7400, start=start)


def run_on_three_nodes(tmp_path, scene, source=None, **options):
    """Run a scene as `run_cluster` does. `source` is a template like SOURCE."""
    return run_cluster(tmp_path, source or SOURCE, scene, kind=ThreeNodes, **options)


async def wait_until_online(cluster, name):
    """Wait until the group runs on n1 and the node `name` knows it. Return that node."""
    await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry(name).state == "online")
    return cluster[name]
