"""`bin/demo --console`: runs a web console on a host outside the cluster, so that any node can lose power."""

import secrets
import socket
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import yaml

from sunlab.demo.shop import NODES, wait_for
from sunlab.image import INSTALLED
from sunlab.lab import Lab

OFFICE = "office"
USER = "demo"
PORT = 3123
NODE_CONSOLE_YAML = """listen: 0.0.0.0:3123
tokens:
  office: {file: /etc/sundog/office.token, access: console}
"""
OFFICE_CONSOLE_YAML = """listen: 0.0.0.0:3123
clusters:
  {cluster}:
    consoles: [{consoles}]
    token_file: /etc/sundog/office.token
    ca_file: /etc/sundog/{cluster}.pem
"""
INSTRUCTIONS = """

The console is at https://localhost:{port}/   user: {user}   password: {password}
Its certificate is self-signed, so the browser warns once.
From another machine:  ssh -L {port}:localhost:{port} THIS-MACHINE
Cut a node's power:    {sunlab} kill n1
Power it on again:     {sunlab} boot n1
Remove the lab:        {sunlab} down demo"""


def add_office_host(file: Path, address: str) -> Path:
    """Add the console's host, called the office, to a lab file."""
    lab = yaml.safe_load(file.read_text(encoding="utf-8"))
    lab["nodes"][OFFICE] = {"addresses": {"public": address}}
    file.write_text(yaml.safe_dump(lab, sort_keys=False), encoding="utf-8")
    return file


def write_file(lab: Lab, node: str, path: str, text: str) -> None:
    lab.exec(node, ["sh", "-c", 'umask 077; cat > "$0"', path], input=text)


def set_password(lab: Lab, node: str, user: str, password: str) -> None:
    lab.exec(node, ["chpasswd", "-c", "SHA512"], input=f"{user}:{password}\n")


def start_consoles(lab: Lab, cluster: str, nodes: Sequence[str]) -> None:
    """Start a console on each node, and one on the office host that shows the cluster through them."""
    token = secrets.token_hex(32)
    certificates = ""

    def start(node: str, settings: str) -> None:
        write_file(lab, node, "/etc/sundog/office.token", token)
        write_file(lab, node, "/etc/sundog/console.yaml", settings)
        lab.exec(node, ["svcadm", "enable", "sundog/console"])

    for node in nodes:
        start(node, NODE_CONSOLE_YAML)
    for node in nodes:
        wait_online(lab, node)
        certificates += lab.exec(node, ["cat", "/etc/sundog/console/certificate.pem"]).stdout
    lab.wait_booted(OFFICE)
    lab.exec(OFFICE, ["rm", "/etc/sundog/cluster.yaml", "/etc/sundog/key"])
    write_file(lab, OFFICE, f"/etc/sundog/{cluster}.pem", certificates)
    addresses = [lab.spec.hosts[node]["public"].partition("/")[0] for node in nodes]
    start(
        OFFICE,
        OFFICE_CONSOLE_YAML.format(
            cluster=cluster, consoles=", ".join(f"https://{address}:{PORT}" for address in addresses)
        ),
    )
    wait_online(lab, OFFICE)


def wait_online(lab: Lab, node: str) -> None:
    wait_for(
        f"the console of {node} is online",
        lambda: lab.exec(node, ["svcs", "-Ho", "state", "sundog/console"]).stdout.strip() == "online",
        120,
    )


def forward_port(lab: Lab, address: str, port: int = 0) -> int:
    """Forward a loopback port of this machine to a console until the lab is removed.

    Use `port` if it is free, and otherwise any free port. Return the port that is used.
    """
    try:
        listener = socket.create_server(("127.0.0.1", port))
    except OSError:
        listener = socket.create_server(("127.0.0.1", 0))
    with listener:
        lab.popen(
            "client",
            [sys.executable, "-I", str(Path(__file__).with_name("forward.py")), address, str(PORT)],
            stdin=listener,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            cwd="/",
        ).wait()
        return int(listener.getsockname()[1])


def open_console(lab: Lab, address: str, nodes: Sequence[str] = NODES) -> str:
    """Start the consoles and create a user. Return the instructions for logging in."""
    password = secrets.token_hex(8)
    start_consoles(lab, "shop", nodes)
    for node in (*nodes, OFFICE):
        lab.exec(node, ["useradd", "-P", "Sundog Configuration", USER])
    set_password(lab, OFFICE, USER, password)
    return INSTRUCTIONS.format(
        port=forward_port(lab, address, PORT),
        user=USER,
        password=password,
        sunlab="sunlab" if INSTALLED else "bin/sunlab",
    )
