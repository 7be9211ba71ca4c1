"""The layouts in which clpstat shows states. Scripts parse them, so every column is part of the interface."""

from collections.abc import Iterator, Sequence

from sundog.clusterpro.commands.names import Named, NameTable
from sundog.clusterpro.commands.states import ERROR, NORMAL, NOT_USED, OFFLINE, ONLINE, UNKNOWN, ClusterStates

FOOTER = " " + "=" * 69
RULE = " " + "-" * 69
#: The column of the colon, without and with --long.
_COLON_COLUMN = 21
_LONG_COLON_COLUMN = 38
_STATE_WIDTH = 17
_MARKS = {ONLINE: "o", NORMAL: "o", OFFLINE: "-", NOT_USED: "-", UNKNOWN: "u"}


def header(title: str) -> str:
    return f" {'=' * 24}  {title}  ".ljust(len(FOOTER), "=")


class StatusLayouts:
    """Renders the states. With `is_local`, only what is on the replying node counts, as in `clpstat --local`."""

    def __init__(self, names: NameTable, states: ClusterStates, is_long: bool, is_local: bool) -> None:
        self._names = names
        self._states = states
        self._is_long = is_long
        self._is_local = is_local
        self._servers = [server for server in names.servers if not is_local or server["node"] == states.node]
        self._nodes = [server["node"] for server in self._servers]

    def overview(self) -> Iterator[str]:
        yield from (header("CLUSTER STATUS"), f"  Cluster : {self._names.cluster}", "  <server>")
        for server in self._servers:
            node = server["node"]
            yield self._row(f"   {self._star(node)}", server, self._states.server(node), ".")
            for heartbeat in self._names.heartbeats:
                yield self._row(" " * 6, heartbeat, self._states.heartbeat(heartbeat, node))
        yield "  <group>"
        for group in self._names.groups:
            yield from self._group_rows(group)
        yield "  <monitor>"
        for monitor in self._names.monitors:
            yield self._row(" " * 4, monitor, self._states.monitor(monitor, self._nodes))
        yield FOOTER

    def group_map(self) -> Iterator[str]:
        yield from self._legend("GROUPMAP INFORMATION")
        yield RULE
        for index, node in enumerate(self._nodes):
            groups = [
                f"{group['name']}[{_MARKS.get(self._states.service(group['group']), 'x')}]"
                for group in self._names.groups
                if group["group"] in self._states.groups_on(node)
            ]
            yield f"   {self._server_label(index)} : {' '.join(groups)}".rstrip()
        yield FOOTER

    def monitors(self) -> Iterator[str]:
        yield from self._legend("MONITOR RESOURCE STATUS")
        for number, monitor in enumerate(self._names.monitors):
            yield from (f"  Monitor{number} [{monitor['name']} : {self._states.monitor(monitor, self._nodes)}]", RULE)
            for index, node in enumerate(self._nodes):
                state = self._states.monitor_on(monitor, node)
                yield f"   {self._server_label(index)} : {ONLINE if state == NORMAL else state}"
            yield ""
        yield FOOTER

    def heartbeats(self) -> Iterator[str]:
        links = [heartbeat for heartbeat in self._names.heartbeats if heartbeat["type"] != "pingnp"]
        return self._matrices("HEARTBEAT RESOURCE STATUS", "HB", links)

    def partitions(self) -> Iterator[str]:
        pings = [heartbeat for heartbeat in self._names.heartbeats if heartbeat["type"] == "pingnp"]
        return self._matrices("NETWORK PARTITION RESOURCE STATUS", "NP", pings)

    def _matrices(self, title: str, label: str, heartbeats: Sequence[Named]) -> Iterator[str]:
        yield from self._legend(title)
        yield from (f"    {label}{number} : {heartbeat['name']}" for number, heartbeat in enumerate(heartbeats))
        for index, node in enumerate(self._nodes):
            numbers = "  ".join(map(str, range(len(heartbeats))))
            yield from (
                "",
                f"  [on server{index} : {self._states.server(node)}]",
                f"       {label}     {numbers}",
                RULE,
            )
            for row, sender in enumerate(self._nodes):
                marks = (self._heartbeat_mark(heartbeat, sender, node) for heartbeat in heartbeats)
                yield f"    server{row} : {'  '.join(marks)}"
        yield FOOTER

    def _heartbeat_mark(self, heartbeat: Named, sender: str, receiver: str) -> str:
        if heartbeat["type"] == "pingnp":
            return _MARKS.get(self._states.heartbeat(heartbeat, sender), "x")
        if sender == receiver:
            return "-"
        return self._states.link_mark(heartbeat, sender, receiver)

    def _legend(self, title: str) -> Iterator[str]:
        yield from (header(title), f"  Cluster : {self._names.cluster}")
        for index, server in enumerate(self._servers):
            yield f"   {self._star(server['node'])}server{index} : {server['name']}"
        yield ""

    def _server_label(self, index: int) -> str:
        return f" server{index} [{_MARKS.get(self._states.server(self._nodes[index]), 'x')}]"

    def _star(self, node: str) -> str:
        return "*" if node == self._states.node else " "

    def _group_rows(self, group: Named) -> Iterator[str]:
        name = group["group"]
        owner = self._states.owner(name)
        is_elsewhere = self._is_local and owner not in (None, self._states.node)
        state = OFFLINE if is_elsewhere else self._states.service(name)
        current = {OFFLINE: "None", UNKNOWN: UNKNOWN}.get(state) or self._names.server_name(owner or "")
        yield self._row(" " * 4, group, state, ".")
        yield self._row(" " * 6, {"name": "current", "comment": ""}, current).rstrip()
        monitored = {check for monitor in self._names.monitors for check in monitor["targets"]}
        for resource in self._names.resources:
            if resource["group"] != name:
                continue
            state = OFFLINE if is_elsewhere else self._states.resource(name, resource["resource"])
            # CLUSTERPRO shows a failure on the monitor's line. Without such a line it must not stay hidden.
            if state == ONLINE and self._states.is_failing(name, resource["resource"]):
                state = ERROR if monitored.isdisjoint(resource["targets"]) else state
            yield self._row(" " * 6, resource, state)

    def _row(self, indent: str, entry: Named, state: str, filler: str = " ") -> str:
        width = (_LONG_COLON_COLUMN if self._is_long else _COLON_COLUMN) - len(indent)
        name = entry["name"] if self._is_long else entry["name"][: width - 1]
        return f"{indent}{f'{name} '.ljust(width, filler)}: {state.ljust(_STATE_WIDTH - 1)} {entry['comment']}"
