"""The fleet of docs/mixed-fleet.md in the lab, set up with that page's own files and commands."""

import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from types import SimpleNamespace
from typing import Any

from lab.console.window import Window, open_window
from lab.example import PASSWORD, PROMPTED_COMMAND, TOP, WITHIN_S, Example
from lab.example_hosts import (
    ExampleSite,
    describe_host,
    describe_lab,
    install_postgresql,
    query_database,
    start_bare_cluster,
    until_checks_are_good,
)
from lab.linux.hosts import LinuxSite
from lab.linux.pacemaker_cluster import PacemakerSite
from sunlab.demo.console import forward_port
from sunlab.lab import Lab
from unit.console.console_server import PASSWORD as LOGIN_PASSWORD

PAGE = TOP / "docs/mixed-fleet.md"
SETUP_HEADINGS = (
    "Protect the web servers",
    "Link the database to the web servers",
    "Add the Pacemaker cluster",
    "Show the fleet in one console",
    "Let an operator in",
)
DATABASE = Example("postgresql")
DATABASE_DISKS = {"c1t1d0s0": "256M", "c1t5d0s6": "8M"}
#: The last part of each Linux host's address.
LINUX_HOSTS = {"web1": 21, "web2": 22, "pm1": 31, "pm2": 32, "office": 9}
MAIL_SERVER = "10.0.0.25"
#: The first line of a code block that is a file.
FILE_HEADER = re.compile(r"# (?P<path>/\S+) on (?P<hosts>.*)\n")
#: Lab hosts run no sshd. The page uses ssh only to read files, which this shell function takes from `FETCHED`.
FETCHED = "/tmp/fetched"
SSH = f'ssh() {{ test "$2" = cat && cat "{FETCHED}/$1$3"; }}'
SSH_COMMAND = re.compile(r"(?:for host in (?P<loop>[\w ]+); do )?ssh (?P<host>\S+) cat (?P<path>/[\w/.-]+)")
APPLICATION_UNIT = """\
[Service]
ExecStart=/usr/bin/python3 /opt/shop/app.py

[Install]
WantedBy=multi-user.target
"""
PROXY_SITE = "server { listen 80; location / { proxy_pass http://127.0.0.1:8080; } }\n"


class Fleet:
    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.data = ExampleSite(lab, ("db1", "db2"), "db")
        self.web = LinuxSite(lab, ("web1", "web2"), "web")
        self.legacy = PacemakerSite(lab, ("pm1", "pm2"), "web")
        self.office = LinuxSite(lab, ("office",))

    def follow(self, heading: str) -> str:
        """Save the files and run the commands under a heading of the page, in order. Return the commands' output."""
        section = PAGE.read_text(encoding="utf-8").split(f"\n## {heading}\n")[1].split("\n## ")[0]
        blocks = re.findall(r"(?ms)^```\w*\n(.*?)^```", section)
        assert blocks, f"{PAGE} has no code block under {heading!r}"
        output = ""
        for block in blocks:
            if header := FILE_HEADER.match(block):
                for host in header["hosts"].split(", "):
                    self.web.put(host, header["path"], block)
                continue
            commands = PROMPTED_COMMAND.findall(block)
            assert len(commands) == len(block.splitlines()), f"a line has no prompt:\n{block}"
            for hosts, command in commands:
                output += "".join(self._run(host, command) for host in hosts.split(","))
        return output

    def _run(self, host: str, command: str) -> str:
        if ssh := SSH_COMMAND.search(command):
            for source in (ssh["loop"] or ssh["host"]).split():
                self.web.put(host, f"{FETCHED}/{source}{ssh['path']}", self._read(source, ssh["path"]))
        argv = ["/bin/bash", "-e", "-o", "pipefail", "-c", f"{SSH}; {command}"]
        done = self.lab.exec(host, argv, input=2 * f"{LOGIN_PASSWORD}\n", check=False, timeout=WITHIN_S)
        site = self.data if host in self.data.nodes else self.web
        assert done.returncode == 0, f"{host}# {command}\n{done.stdout}{done.stderr}\n{site.told(host)}"
        return done.stdout

    def _read(self, host: str, path: str) -> str:
        """Return a file's text. A service that has just been enabled may not have written the file yet."""
        return self.web.until(f"{host} has {path}", lambda: self.web.sh(host, f"cat {path}", check=False))

    def open_console(self, browser: Any) -> AbstractContextManager[Window]:
        """Return a browser window in which ann has logged in to the console on office."""
        port = forward_port(self.lab, self.office.address("office"))
        return open_window(browser, SimpleNamespace(url=f"https://127.0.0.1:{port}"), "ann")

    def fetch_page(self, host: str) -> str:
        """Return the body of the page that a web server gives the client."""
        argv = ["socat", "-t", "60", "-", f"TCP:{self.web.address(host)}:80,connect-timeout=5,shut-none"]
        reply = self.lab.exec("client", argv, input="GET / HTTP/1.0\r\n\r\n", check=False, timeout=WITHIN_S).stdout
        return reply.partition("\n\n")[2].strip()

    def until_pages_show_all_orders(self) -> None:
        expected = f"orders: {query_database(self.data, 'SELECT count(*) FROM orders')}"
        for host in self.web.nodes:
            self.web.until(f"{host} shows {expected!r}", lambda host=host: self.fetch_page(host) == expected, WITHIN_S)

    def until_database_can_fail_over(self) -> tuple[str, str]:
        """Wait until the database runs and its standby is ready. Return the owner and the standby."""
        owner = self.data.until("the database is online", lambda: self.data.owner("db1") or self.data.owner("db2"))
        (standby,) = set(self.data.nodes) - {owner}
        until_checks_are_good(self.data, owner)
        self.data.until_fit(standby, owner, WITHIN_S)
        self.data.until_leases_are_short(standby)
        return owner, standby


@contextmanager
def running_fleet() -> Iterator[Fleet]:
    """Yield the fleet once both web servers show the database's orders."""
    hosts = {f"db{number}": describe_host(10 + number, DATABASE_DISKS, has_bmc=True) for number in (1, 2)}
    for name, number in LINUX_HOSTS.items():
        hosts[name] = {"system": "linux", "addresses": {"public": f"10.0.0.{number}/24"}}
    description = describe_lab("fleet", hosts, DATABASE_DISKS)
    description["clients"]["mail"] = {"addresses": {"public": f"{MAIL_SERVER}/24"}}
    with Lab.up(description) as lab, _mail_server(lab):
        fleet = Fleet(lab)
        for name in LINUX_HOSTS:
            lab.wait_booted(name, WITHIN_S)
        fleet.legacy.start_pacemaker()
        _start_database(fleet.data)
        _install_application(fleet.web)
        fleet.legacy.until_formed()
        for heading in SETUP_HEADINGS:
            fleet.follow(heading)
        fleet.until_pages_show_all_orders()
        yield fleet


@contextmanager
def _mail_server(lab: Lab) -> Iterator[None]:
    """Accept the database cluster's alerts, because alerts that cannot be delivered would degrade its health."""
    argv = [sys.executable, "-m", "aiosmtpd", "-n", "-l", f"{MAIL_SERVER}:25", "-c", "aiosmtpd.handlers.Sink"]
    with lab.popen("mail", argv, stdin=subprocess.DEVNULL) as server:
        try:
            yield
        finally:
            server.kill()


def _start_database(data: ExampleSite) -> None:
    start_bare_cluster(data, DATABASE)
    install_postgresql(data)
    DATABASE.copy_to(data, "db1")
    for heading in ("Create the data directory", "Apply the configuration", "Create the database"):
        DATABASE.follow(data, heading)
    data.sh("db2", "sundog fence test")  # A node tests only the fence devices of the others.
    query_database(data, "INSERT INTO orders (item) VALUES ('tea')")


def _install_application(web: LinuxSite) -> None:
    """Install the application of the example linked-web-tier, which connects to its database only when it starts."""
    program = (Example("linked-web-tier").folder / "scripts/app.py").read_text(encoding="utf-8")
    install_postgresql(web)
    for host in web.nodes:
        web.put(host, "/opt/shop/app.py", program.replace("/etc/sundog/shop-password", "/opt/shop/password"))
        web.put(host, "/opt/shop/password", PASSWORD, "600")
        web.put(host, "/etc/systemd/system/shop.service", APPLICATION_UNIT)
        web.put(host, "/etc/nginx/sites-available/default", PROXY_SITE)
