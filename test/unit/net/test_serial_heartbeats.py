"""Message IDs never make a heartbeat wait behind a ledger on a serial line."""

from unittest import mock

import pytest

from sundog.config.model import Cluster, NodeSpec, SerialLink, Timing
from sundog.core.ledger import formats
from sundog.core.messages.frames import Heartbeat
from sundog.messages import Message, join, msg, plain
from sundog.net.frame import claimed_cluster_id, decode_frame
from sundog.net.heartbeat_links import HeartbeatLinks
from sundog.net.replay_filter import PeerRun
from sundog.net.serial_link import PACKET_PAYLOAD_BYTES, SerialLine

KEY = bytes(32)
BOOT_ID = "b" * 32
PROBLEMS = [
    msg(
        "{resource}: {text}", resource="data", text=msg("pool {pool} is not visible on {node}", pool="tank", node="n1")
    ),
    msg("check the cables and zoning of {disk}", disk="c0t600144F0A1B2C3D4d0"),
    msg("{path}: {error}", path="/opt/shop/bin/start", error=msg("user {user} may not run it", user="www")),
    msg("interface {interface} has been down for {seconds:g} s", interface="net0", seconds=12.5),
]


def send_heartbeat(reason):
    """Return the datagram that the line is given."""
    nodes = {name: NodeSpec(name, ()) for name in ("n1", "n2")}
    line = SerialLink("com1", dict.fromkeys(nodes, "unopened"))
    cluster = Cluster("shop", "", nodes, {"com1": line}, {}, Timing(1.0))
    links = HeartbeatLinks(mock.Mock(time=lambda: 0.0), cluster, "n1", (BOOT_ID, 1), KEY, mock.Mock(), mock.Mock())
    links.ledger_format = formats.OLDEST
    links.replay_filter.runs["n2"] = [PeerRun(BOOT_ID, 1, b"session2", 0.0)]
    with mock.patch.object(SerialLine, "send", return_value=True) as send:
        links.send("n2", Heartbeat(1, 1.5, 1, "host", (), {"web": reason}))
    _, datagram = send.call_args.args
    return datagram


@pytest.mark.parametrize("count", range(1, len(PROBLEMS) + 1))
def test_heartbeat_whose_english_fits_one_packet_is_sent_in_one(count):
    reason = join("; ", PROBLEMS[:count])
    assert len(send_heartbeat(plain(reason))) <= PACKET_PAYLOAD_BYTES
    assert len(send_heartbeat(reason)) <= PACKET_PAYLOAD_BYTES


@pytest.mark.parametrize("problems", [PROBLEMS[:1], PROBLEMS * 2], ids=["short with IDs", "long without IDs"])
def test_ids_stay_where_they_cost_no_priority(problems):
    datagram = send_heartbeat(join("; ", problems))
    beat = decode_frame(datagram, claimed_cluster_id(datagram), KEY).body
    assert isinstance(beat.not_ready["web"], Message)
