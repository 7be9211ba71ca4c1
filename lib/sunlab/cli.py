"""Run a cluster of Solaris-like hosts on this machine, and inject faults.

This module is the `sunlab` command. Exit status: 0 success; 1 failure; 2 usage error or invalid lab file. `exec`
returns the exit status of the command that it runs.
"""

import argparse
import json
import os
import subprocess
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

from sunlab.demo import SUMMARY, add_options
from sunlab.disks.fault import FORM
from sunlab.lab import Lab, LabError, list_labs, take_down
from sunlab.network import HostCommandFailed
from sunlab.spec import Spec, SpecError, read

EXAMPLE_HELP = """example:
  sunlab up lab.yaml
  sunlab exec n1 -- svcs -x
  sunlab cut n1 --network private ; sunlab heal
  sunlab kill n1 ; sunlab boot n1
  sunlab down
If several labs are running, select one with --lab NAME or SUNLAB=NAME."""

SCENARIO_HELP = """example scenario (format: docs/developer/lab.md); the steps are up, kill, boot,
freeze, thaw, wait-booted, cut, heal, disk, exec, expect, sleep
  lab: lab.yaml
  steps:
    - up:
    - exec: {on: n1, run: "svcs -x", status: 0}
    - cut: {node: n1, network: private, one-way: true}
    - heal:
    - disk: {node: n1, disk: c0t1d0s0, fault: slow 200}
    - kill: n1
    - expect: {on: n2, run: "svcs -Ho state web", output: "^online$", within: 20}"""


def selected_lab(options: argparse.Namespace) -> Lab:
    """Return the lab that --lab or SUNLAB names, or else the only running lab. Raises LabError."""
    name = options.lab or os.environ.get("SUNLAB")
    if name is None:
        names = list_labs()
        if len(names) != 1:
            raise LabError(
                "there is no lab; to create one, run `sunlab up FILE`"
                if not names
                else f"there are several labs ({', '.join(names)}); select one with --lab NAME"
            )
        name = names[0]
    return Lab(name)


def list_package_sets(spec: Spec) -> list[str]:
    """Return the sets of Debian packages that a lab needs, as the script `packages` names them."""
    uses = {
        "lab": True,
        "bmc": any(node.bmc for node in spec.nodes.values()),
        "linux": any(node.is_linux for node in spec.nodes.values()),
        "nas": spec.nas,
        "array": spec.arrays,
        "file-servers": spec.file_servers,
    }
    return [name for name, is_used in uses.items() if is_used]


def install_packages(sets: Sequence[str] = ("run",)) -> None:
    """Install the missing Debian packages of these sets. Raises LabError."""
    script = Path(__file__).with_name("packages")
    if subprocess.run(["/bin/bash", str(script), ",".join(sets)], check=False).returncode:
        raise LabError("could not install all the packages that a lab needs")


def demo(options: argparse.Namespace) -> int:
    if os.geteuid() != 0:
        raise LabError("the demo must run as root, because it creates namespaces and mounts")
    install_packages(["lab"])
    from sunlab.demo.main import run_demo

    return run_demo(options)


def up(options: argparse.Namespace) -> int:
    install_packages(list_package_sets(read(Path(options.file).resolve())))
    lab = Lab.up(options.file)
    try:
        if not options.no_wait:
            for node in lab.spec.nodes:
                lab.wait_booted(node)
    except BaseException:
        lab.down()
        raise
    print(f"lab {lab.spec.lab} is up: {', '.join(lab.spec.nodes)}")
    return 0


def down(options: argparse.Namespace) -> int:
    name = options.name or options.lab or os.environ.get("SUNLAB")
    if name or list_labs():
        take_down(name or selected_lab(options).spec.lab)
    return 0


def status(options: argparse.Namespace) -> int:
    lab_status = selected_lab(options).status()
    if options.json:
        print(json.dumps(lab_status))
        return 0
    print(f"{'NODE':<12}{'POWER':<8}{'PID':<8}ADDRESSES")
    for name, node in lab_status["nodes"].items():
        power = "frozen" if node["frozen"] else node["power"]
        print(f"{name:<12}{power:<8}{node['pid'] or '-':<8}{' '.join(node['addresses'].values())}")
    return 0


def execute(options: argparse.Namespace) -> int:
    """Replace this process with the command, so that the command gets the terminal and signals and sets the exit
    status.
    """
    lab = selected_lab(options)
    args = options.command[1:] if options.command[:1] == ["--"] else options.command
    argv = lab.argv(options.node, args or ["/bin/bash"])
    os.execvpe(argv[0], argv, lab.environment(options.node))


def shell(options: argparse.Namespace) -> int:
    """Replace this process with an interactive shell whose prompt shows the node's name."""
    lab = selected_lab(options)
    argv = lab.argv(options.node, ["/bin/bash", "--noprofile", "--norc", "-i"])
    prompt = {"PS1": f"root@{options.node}:\\w# ", "SHELL": "/bin/bash", "LOGNAME": "root", "USER": "root"}
    os.execvpe(argv[0], argv, {**lab.environment(options.node), **prompt})


def list_zones(lab: Lab) -> dict[str, list[str]]:
    """Return `NAME STATE` for each zone, by node. Linux nodes, and nodes that are off or frozen, are omitted."""
    zones = {}
    for node, node_status in lab.status()["nodes"].items():
        if node_status["power"] == "on" and not node_status["frozen"] and not lab.spec.nodes[node].is_linux:
            listed = lab.exec(node, ["zoneadm", "list", "-cp"], check=False).stdout.splitlines()
            zones[node] = [" ".join(line.split(":")[1:3]) for line in listed if line.split(":")[1:2] != ["global"]]
    return zones


def draw(options: argparse.Namespace) -> int:
    lab = selected_lab(options)
    zones = list_zones(lab)
    if options.json:
        print(json.dumps({**lab.status(), "networks": dict(lab.spec.networks), "zones": zones}))
    else:
        from sunlab.topology import draw as drawn

        print(drawn(lab.spec, lab.status(), zones))
    return 0


def run(options: argparse.Namespace) -> int:
    from sunlab import scenario, scenario_runner

    plan = scenario.load(Path(options.file))

    def print_outcome(outcome: "scenario_runner.StepOutcome") -> None:
        print(f"{'FAILED' if outcome.error else 'ok':<7}{outcome.seconds:7.2f} s  {outcome.step.name}", flush=True)
        if outcome.error:
            print(f"{options.file}:{outcome.step.line}: {outcome.error}", file=sys.stderr)

    outcomes = scenario_runner.run_scenario(plan, keep=options.keep, tell=print_outcome)
    if options.report:
        Path(options.report).write_text(scenario_runner.junit_report(plan, outcomes), encoding="utf-8")
    return 1 if any(outcome.error is not None for outcome in outcomes) else 0


def cut(options: argparse.Namespace) -> int:
    selected_lab(options).cut(options.node, options.network, options.peer, options.one_way)
    return 0


def heal(options: argparse.Namespace) -> int:
    selected_lab(options).heal()
    return 0


def unplug(options: argparse.Namespace) -> int:
    getattr(selected_lab(options), options.name_of_command)(options.node, options.interface)
    return 0


def kill(options: argparse.Namespace) -> int:
    selected_lab(options).kill(options.node, options.plug)
    return 0


def disk(options: argparse.Namespace) -> int:
    selected_lab(options).disk(options.node, options.disk, " ".join(options.fault))
    return 0


def node_command(name: str) -> Callable[[argparse.Namespace], int]:
    def act(options: argparse.Namespace) -> int:
        getattr(selected_lab(options), name)(options.node)
        return 0

    return act


def build_parser() -> argparse.ArgumentParser:
    form = argparse.RawDescriptionHelpFormatter
    parser = argparse.ArgumentParser(
        prog="sunlab", description=(__doc__ or "").splitlines()[0], epilog=EXAMPLE_HELP, formatter_class=form
    )
    parser.add_argument("--lab", help="the lab to use, if several are running")
    commands = parser.add_subparsers(dest="name_of_command", required=True, metavar="COMMAND")

    def command(
        name: str, does: Callable[[argparse.Namespace], int], text: str, example: str
    ) -> argparse.ArgumentParser:
        sub = commands.add_parser(name, help=text, description=text, epilog=f"example: {example}", formatter_class=form)
        sub.set_defaults(does=does)
        return sub

    add_options(command("demo", demo, SUMMARY, "sunlab demo --json out.json"))
    sub = command("up", up, "build a lab and boot its nodes", "sunlab up lab.yaml")
    sub.add_argument("file")
    sub.add_argument("--no-wait", action="store_true", help="do not wait for the nodes to boot")
    sub = command("down", down, "remove a lab and everything in it", "sunlab down demo")
    sub.add_argument("name", nargs="?")
    sub = command("status", status, "show the power state of each node", "sunlab status --json")
    sub.add_argument("--json", action="store_true")
    sub = command("exec", execute, "run a command on a node or client", "sunlab exec n1 -- svcs -a")
    sub.add_argument("node")
    sub.add_argument("command", nargs=argparse.REMAINDER)
    command("shell", shell, "open a shell on a node", "sunlab shell n1").add_argument("node")
    sub = command("draw", draw, "print the topology: networks, nodes, disks, zones", "sunlab draw --json")
    sub.add_argument("--json", action="store_true")
    sub = command(
        "run",
        run,
        "run a scenario file in a new lab",
        "sunlab run test/lab/scenario.yaml --report report.xml\n\n" + SCENARIO_HELP,
    )
    sub.add_argument("file")
    sub.add_argument("--report", metavar="FILE", help="write a JUnit XML report with one test case per step")
    sub.add_argument("--keep", action="store_true", help="leave the lab running afterwards")
    sub = command("kill", kill, "cut a node's power", "sunlab kill n1")
    sub.add_argument("node")
    sub.add_argument("--plug", action="store_true", help="also cut the power of its BMC, until the node boots again")
    texts: dict[str, str] = {
        "boot": "power on a node",
        "thaw": "resume a frozen node",
        "freeze": "pause a node, as a hypervisor pauses a virtual machine",
    }
    for name, text in texts.items():
        command(name, node_command(name), text, f"sunlab {name} n1").add_argument("node")
    sub = command("cut", cut, "drop the traffic of a node or router", "sunlab cut n1 --network private --from n2")
    sub.add_argument("node")
    sub.add_argument("--network", help="drop traffic on this network only")
    sub.add_argument("--from", dest="peer", help="drop traffic to and from this node only")
    sub.add_argument("--one-way", action="store_true", help="drop only the traffic that the node sends")
    for name, text in (
        ("unplug", "unplug the cable of a node's interface (or of its bmc), so the link goes down"),
        ("plug", "plug the cable back in"),
    ):
        sub = command(name, unplug, text, f"sunlab {name} n1 net0")
        sub.add_argument("node")
        sub.add_argument("interface")
    sub = command(
        "disk",
        disk,
        "make a shared disk slow, hang or fail on one node, or repair it",
        "sunlab disk n1 c0t1d0s0 slow 200\n         sunlab disk n1 c0t1d0s0 ok",
    )
    sub.add_argument("node")
    sub.add_argument("disk")
    sub.add_argument("fault", nargs="+", metavar="FAULT", help=FORM)
    command("heal", heal, "undo all network cuts", "sunlab heal")
    return parser


def main(argv: list[str] | None = None) -> int:
    options = build_parser().parse_args(argv)
    try:
        return int(options.does(options))
    except SpecError as error:
        print(error, file=sys.stderr)
        return 2
    except (LabError, HostCommandFailed, RuntimeError, OSError) as error:
        print(f"sunlab: {error}", file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.exit(main())
