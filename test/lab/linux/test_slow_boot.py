"""A group on a Linux host waits for a slow mount of remote file systems, and the status names the unit."""

import json

from lab.linux.hosts import linux_hosts

HOST = "web1"
SLOW_LOGIN = """\
[Unit]
Before=remote-fs.target
Wants=remote-fs.target
[Service]
Type=oneshot
ExecStart=/bin/sh -c 'until test -e /run/proceed; do sleep 0.5; done'
[Install]
WantedBy=multi-user.target
"""
GROUPS = {"web": {"resources": {"app": {"type": "exec", "start": "/bin/sleep 86400", "background": True}}}}


def test_group_waits_for_remote_file_systems():
    with linux_hosts("lslow") as site:
        site.put(HOST, "/root/single.yaml", json.dumps({"cluster": HOST, "mode": "single", "groups": GROUPS}))
        site.put(HOST, "/etc/systemd/system/login.service", SLOW_LOGIN)
        site.sh(HOST, "sundog apply --yes /root/single.yaml && sundog init --single")
        site.until_owner(HOST, HOST)
        site.sh(HOST, "systemctl enable login; sync")
        site.lab.kill(HOST)
        site.lab.boot(HOST)

        def read_long_wait():
            group = site.status(HOST).get("groups", {}).get("web", {})
            return (group.get("since_s") or 0) > 10 and group.get("waits_for_services")

        (awaited,) = site.until("the start has waited", read_long_wait)
        assert (awaited["service"], awaited["blocker"]) == ("remote-fs.target", "login.service")
        site.sh(HOST, "touch /run/proceed")
        site.until_owner(HOST, HOST)
        assert "GROUP-FAILED" not in site.sh(HOST, "sundog log")
