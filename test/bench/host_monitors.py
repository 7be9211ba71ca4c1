"""Host monitors in the lab, as root.

usage: python test/bench/host_monitors.py cost     CPU time of 200 monitors at 10 s, with their history
       python test/bench/host_monitors.py ping     a target that is down for both hosts, then for the owner alone
       python test/bench/host_monitors.py reset    a single host whose disk fails resets itself once
"""

import os
import sys
import tempfile
import time
from pathlib import Path

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test")]

from lab.serving_site import ServingSite, write_lab_files  # noqa: E402
from lab.single_host import single_host  # noqa: E402
from sunlab.lab import Lab  # noqa: E402

SECONDS = 70
NET = 62


def cpu_s(site, service):
    """Return the CPU time of a service's processes, including the children that they have waited for."""
    pids = [row.split()[1] for row in site.sh("n1", f"svcs -Hp sundog/{service}").splitlines()[1:]]
    rows = site.sh("n1", "cat " + " ".join(f"/proc/{pid}/stat" for pid in pids), check=False).splitlines()
    return sum(int(ticks) for row in rows for ticks in row.rpartition(")")[2].split()[11:15]) / os.sysconf("SC_CLK_TCK")


def measure(site, title):
    time.sleep(5)
    before = {service: (cpu_s(site, service), time.monotonic()) for service in ("monitor", "coordinator")}
    time.sleep(SECONDS)
    for service, (used_s, at) in before.items():
        print(f"{title}, {service}: {100 * (cpu_s(site, service) - used_s) / (time.monotonic() - at):.1f} % of a core")


def cost(folder):
    kinds = ['http, url: "http://127.0.0.1:8080/"', "tcp, port: 8080"]
    lines = "".join(f"      m{n}: {{type: {kinds[n % 2]}, start_wait: 2m}}\n" for n in range(200))
    with single_host(folder, lambda text: text.partition("    monitors:")[0]) as site:
        measure(site, "without monitors")
        site.put("/var/tmp/more.yaml", site.sh("n1", "cat /var/tmp/single.yaml") + "    monitors:\n" + lines)
        site.sh("n1", "sundog apply /var/tmp/more.yaml")
        site.until("all are good", lambda: time.sleep(2) or set(site.states().values()) == {"good"})
        measure(site, "with 200")
        stored = int(site.sh("n1", "cat /var/sundog/answers/*/* | wc -c")) // 6
        print(f"{stored} answers stored; states {set(site.states().values())}; load average {os.getloadavg()[0]:.0f}")


def ping(folder):
    target = f"10.{NET}.0.200"
    plan = write_lab_files(
        folder,
        f"ping{os.getpid()}",
        NET,
        {"db": {"server": "type: exec, start: /usr/bin/sleep 9999 &"}},
        watch="",
        monitors={"db": {"router": f"type: ping, targets: [{target}], every: 3s"}},
    )
    with Lab.up(plan) as lab:
        site = ServingSite(lab, NET)
        for node in site.nodes:
            lab.wait_booted(node, 90)
        site.begin(["db"])
        here, other = site.places("db")

        def router(node):
            return site.entry("db", node).get("monitors", {}).get("router", {})

        site.until("it answers", lambda: router(here).get("state") == "good", 60)
        site.sh("client", f"ip address del {target}/24 dev net0")
        site.until("it warns", lambda: "has a better result" in router(here).get("warning", ""), 60)
        print("down for both:", site.sh(other, "sundog monitor list"), sep="\n")
        site.sh("client", f"ip address add {target}/24 dev net0")
        site.until("it answers again, and nothing has moved", lambda: router(here).get("state") == "good", 60)
        lab.unplug(here, "net0")
        site.until("it has moved", lambda: router(other).get("state") == "good", 90)
        print(
            f"down for {here} alone:",
            *(
                site.sh(here, f"sundog monitor {words}")
                for words in ("list", "answers router --since 5m --points 10", "replay router --tries 5")
            ),
            sep="\n",
        )


def reset(folder):
    with single_host(folder, lambda text: text.replace(" disk,", " disk, every: 2s, start_wait: 1s,")) as site:

        def boot():
            return site.status("n1").get("nodes", {}).get("office", {}).get("boot_id")

        site.until("the disk is good", lambda: site.states().get("data") == "good")
        first = boot()
        site.lab.disk("n1", "c0t2d0s0", "fail")
        site.until("it serves after a reset", lambda: boot() not in (None, first) and site.owner("n1"), 150)
        second = boot()
        site.until("the disk is still bad", lambda: site.states().get("data") == "bad")
        time.sleep(25)
        print(site.sh("n1", "sundog status || :; sundog log -n 40"), "reset again:", boot() != second)


if __name__ == "__main__":
    cases = {"cost": cost, "ping": ping, "reset": reset}
    if len(sys.argv) != 2 or sys.argv[1] not in cases:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory(prefix="sundog-bench-") as place:
        cases[sys.argv[1]](Path(place))
