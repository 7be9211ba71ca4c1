"""A systemd unit that fails in a change is shown with its name and its own journal."""

import json

from lab.linux.hosts import linux_hosts

HOST = "web1"
ERROR = "unknown directive in line 7"
GOOD_UNIT = "[Service]\nExecStart=/bin/sleep infinity\n"
BAD_UNIT = f"{GOOD_UNIT}ExecStartPre=/bin/sh -c 'echo {ERROR} >&2; exit 1'\n"


def apply(site, unit, *options):
    groups = {"web": {"resources": {"server": {"type": "service", "unit": unit, "watch": {"every": "1s"}}}}}
    site.put(HOST, "/root/single.yaml", json.dumps({"cluster": HOST, "mode": "single", "groups": groups}))
    return site.lab.exec(HOST, ["sundog", "apply", "--yes", *options, "/root/single.yaml"], check=False, timeout=180)


def test_the_error_of_a_unit_is_in_the_result_of_apply_and_outlasts_the_rollback():
    with linux_hosts("fu", (HOST,)) as site:
        site.put(HOST, "/etc/systemd/system/good.service", GOOD_UNIT)
        site.put(HOST, "/etc/systemd/system/bad.service", BAD_UNIT)
        site.sh(HOST, "sundog init --single")
        assert apply(site, "good").returncode == 0
        site.until("the group serves", lambda: site.status(HOST)["groups"]["web"]["serving"])
        assert site.control(HOST).ask(op="resources")["resources"][0]["settings"] == {"unit": "good"}
        done = apply(site, "bad", "--rollback")
        assert done.returncode == 1 and f"| {ERROR}" in done.stderr and "journalctl -u bad.service" in done.stderr
        site.until("the incident has the error", lambda: ERROR in site.sh(HOST, "sundog incident show", check=False))
