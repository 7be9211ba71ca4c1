"""Builds ocf resources from cluster.yaml, and writes an agent that does what a test tells it."""

import json

from sundog.config.load import validate
from sundog.kinds import Permit
from sundog.resource import RESOURCES, ocf
from sundog.solaris.host import Host

CLUSTER = """cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links: {lan: {type: lan, network: 10.0.0.0/24}}
groups:
  shop:
    nodes: [n1, n2]
    resources:
"""
META_DATA = """<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="shop"><version>1.1</version><parameters>
<parameter name="port"><content type="integer" default="80"/></parameter>
<parameter name="wait"><content type="integer" default="5s"/></parameter>
<parameter name="fast"><content type="boolean"/></parameter>
<parameter name="mode"><content type="select"><option value="ro"/><option value="rw"/></content></parameter>
<parameter name="password"><content type="string"/></parameter>
<parameter name="file"><content type="string"/></parameter>
<parameter name="path"><deprecated><replaced-with name="file"/></deprecated><content type="string"/></parameter>
</parameters><actions>
<action name="start" timeout="2m"/><action name="stop" timeout="45"/><action name="validate-all" timeout="5s"/>
</actions></resource-agent>
"""
#: Records each action with its environment, and then runs the file that is named after the action.
SCRIPT = """#!/bin/sh
here=`dirname "$0"`
[ "$1" = meta-data ] && exec cat "$here/meta-data"
echo "$1" >>"$here/calls"
env >"$here/$1.env"
[ ! -f "$here/$1" ] || . "$here/$1"
"""


def read(*resources, asks_host=True):
    text = CLUSTER + "".join(f"      {line}\n" for line in resources)
    return validate(text, name="x", types=RESOURCES.parameters(), fetch=lambda _: "create -b\n", asks_host=asks_host)


class OcfResource:
    def __init__(self, agent, **keys):
        result = read(f"app: {json.dumps({'type': 'ocf', 'agent': str(agent), **keys}, default=str)}", asks_host=False)
        assert result.cluster, [str(problem) for problem in result.problems]
        self.config = result.cluster.groups["shop"].resources[0]
        self.params = self.config.params
        self.host = Host()
        self.host.check_interval_s = 10.0

    def start(self):
        ocf.start(self.host, self.params, Permit(1, False, ""))

    def stop(self):
        ocf.stop(self.host, self.params)

    def check(self):
        return ocf.probe(self.host, self.params)

    def preflight(self, known={}):  # noqa: B006
        return [str(problem) for problem in ocf.preflight(self.host, self.params, known)]


class ScriptedAgent:
    def __init__(self, top, meta_data=META_DATA, **actions):
        self.top = top / "ocf/resource.d/acme"
        self.top.mkdir(parents=True)
        self.path = self.top / "shop"
        self.path.write_text(SCRIPT)
        self.path.chmod(0o755)
        self.set(**{"meta-data": meta_data}, **actions)

    def set(self, **actions):
        for action, script in actions.items():
            (self.top / action.replace("_", "-")).write_text(script)

    def calls(self):
        return (self.top / "calls").read_text().split() if (self.top / "calls").exists() else []

    def environment(self, action):
        return dict(line.split("=", 1) for line in (self.top / f"{action}.env").read_text().splitlines())
