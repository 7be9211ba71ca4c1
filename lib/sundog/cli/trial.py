"""`sundog trial`: a self-test that checks on test hosts that a pool, a zone and an address move as Sundog expects."""

import os
import signal
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import Any, TextIO

import click

from sundog import platforms
from sundog._cautions import with_orderly_reboot
from sundog.cli.parts import dialogue
from sundog.cli.parts._option_conflicts import refuse_beside, refuse_without
from sundog.cli.parts.command_context import EXITS, Failed, Session, json_option, pass_session
from sundog.config.fields import BadValue, Cidr
from sundog.language.translation import translate
from sundog.messages import join, msg, strerror
from sundog.terminal import formatting
from sundog.terminal.vocabulary import word
from sundog.trial import report, zone
from sundog.trial.anonymise import Anonymiser
from sundog.trial.cleanup import NAME, TRIAL_DIRECTORY, TrialFailed, label_object
from sundog.trial.command_recorder import CommandRecorder
from sundog.trial.host_actions import CLEAN_COMMAND, TrialActions
from sundog.trial.one_host import TrialOptions, one_host_steps
from sundog.trial.remote_host import RemoteTrialHost, TrialServer
from sundog.trial.steps import FAILED, PASSED, SKIPPED, Log, StepOutcome, run_steps
from sundog.trial.two_hosts import two_host_steps


class LocalTestHost:
    """This host, as a participant in the self-test."""

    def __init__(self, log: Log) -> None:
        self.run = CommandRecorder()
        self.log = log
        self.player = TrialActions(self.run)
        self.name = os.uname().nodename

    def do(self, name: str, **given: Any) -> Any:
        try:
            return self.player.do(name, **given)
        finally:
            self.log += [(self.name, result) for result in self.run.take()]

    def close(self) -> None:
        """Remove the record of created objects and the lock, if no object is left."""
        self.player.made.close()


Hosts = Sequence[LocalTestHost | RemoteTrialHost]
#: Disk space to reserve for the report, which is always smaller.
REPORT_RESERVE_BYTES = 1 << 20


def parse_address_option(context: click.Context, option: click.Parameter, value: str) -> str:
    try:
        return Cidr.parse(value.strip()) if value else ""
    except BadValue as error:
        raise click.BadParameter(str(error), context, option) from error


@click.command(epilog=EXITS)
@click.option(
    "--address",
    default="",
    metavar="ADDRESS/PREFIX",
    callback=parse_address_option,
    help="An unused address on your network. Default: an address on a private network inside this host.",
)
@click.option(
    "--with",
    "other",
    default="",
    metavar="HOST",
    help="Test moves between this host and HOST, which 'ssh HOST' must reach as root.",
)
@click.option(
    "--ssh", default="ssh", show_default=True, metavar="COMMAND", help="The command that connects to the other host."
)
@click.option(
    "--zone-brand",
    default="",
    metavar="BRAND",
    help="The brand of the test zone. Default: the one that installs fastest.",
)
@click.option(
    "--zone-install",
    default="",
    metavar="WORDS",
    help="Extra arguments for 'zoneadm install', such as '-c /root/zone.xml' or '-s /tank/image.zfs.gz'.",
)
@click.option("--no-zone", is_flag=True, help="Leave out the steps that need a zone.")
@click.option(
    "--publish",
    multiple=True,
    metavar="WORD",
    help="A name or address that may appear unchanged in the report. May be repeated.",
)
@click.option(
    "--report",
    "path",
    default="",
    metavar="FILE",
    help="The report to write. Default: sundog-trial-DATE.txt in the current directory.",
)
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@click.option("--clean", is_flag=True, help="Only remove what a killed self-test left on this host.")
@click.option("--serve", is_flag=True, hidden=True)
@json_option
@pass_session
def command(
    session: Session,
    address: str,
    other: str,
    ssh: str,
    zone_brand: str,
    zone_install: str,
    no_zone: bool,
    publish: Sequence[str],
    path: str,
    yes: bool,
    clean: bool,
    serve: bool,
) -> int:
    """Run a self-test of pool, zone and IP failover on test hosts.

    Do not run this on a production host. The self-test creates its own file-backed pool, a zone on that pool, and an
    address. It starts, stops, switches over and fails over these resources with the same code that a cluster uses. On a
    host without a configuration, it then starts the coordinator, which runs them as a group of SMF instances. The
    self-test needs no cluster, and leaves nothing behind but a report, even after Ctrl-C.

    Last, it checks what Sundog assumes about this host, with encrypted datasets, replicas and a replicated zone in its
    pool. It names each assumption that fails, and the features that rely on it.

    The report lists the commands that ran, with their output and duration. Names and addresses are replaced with
    placeholders, so that you can share it.

    docs/failover-tests.md compares the six test commands: check, preflight, simulate, rehearse, drill and trial.

    \b
    Examples:
      sundog trial
      sundog trial --address 10.0.0.99/24 --zone-brand sparse --yes
      sundog trial --with n2 --address 10.0.0.99/24
      sundog trial --no-zone --json
      sundog trial --clean
    """
    if clean:
        refuse_beside("--clean", "address", "other", "zone_brand", "zone_install", "no_zone", "publish", "path")
    if no_zone:
        refuse_beside("--no-zone", "zone_brand", "zone_install")
    if not other:
        refuse_without("--with", "ssh")
    if not platforms.current().has_cluster_mode:
        raise Failed(
            msg("the self-test needs Solaris or illumos, because it tests pools, zones and floating addresses"),
            msg("to check this host, run 'sundog check --here'"),
            code="unsupported",
        )
    if os.geteuid():
        raise Failed(
            msg("only root may run the self-test, because it creates pools, zones and addresses"), msg("run it as root")
        )
    log: Log = []
    here = LocalTestHost(log)
    if clean:
        return clean_leftovers(session, here)
    if serve:
        with handle_signals(here.run):
            TrialServer(here.run, here.player).serve(0, 1)
        return 0
    with ExitStack() as stack:
        hosts: list[LocalTestHost | RemoteTrialHost] = [here]
        stack.callback(here.close)
        if other:
            hosts.append(RemoteTrialHost(other, ssh, here.run.is_over, log))
            stack.callback(hosts[1].close)
        facts = [host.do("facts") for host in hosts]
        wanted = choose_settings(common_brands(facts), address, zone_brand, zone_install, no_zone)
        wanted = wanted._replace(
            coordinators=tuple(
                host.name for host, host_facts in zip(hosts, facts) if not host_facts.get("coordinator_obstacle")
            )
        )
        prepare_hosts(hosts, facts, wanted)
        is_interactive = not yes and sys.stdin.isatty()
        if is_interactive or not session.json:
            dialogue.echo(format_plan(facts, wanted), err=session.json)
        if is_interactive and not dialogue.confirm(msg("Begin?"), err=True):
            raise Failed(msg("cancelled; nothing was changed"))
        path = path or time.strftime("sundog-trial-%Y%m%d-%H%M%S.txt")
        with open_report(path) as file:
            with handle_signals(here.run):
                steps = two_host_steps(here, hosts[1], wanted) if other else one_host_steps(here, wanted)
                outcomes = run_steps(steps, hosts, log, lambda outcome: print_outcome(session, outcome))
                outcomes.append(clean_up(here, hosts))
                print_outcome(session, outcomes[-1])
            ours = [address.partition("/")[0]] if address else []
            about = {str(host_facts["name"]): host_facts for host_facts in facts}
            file.write(
                report.render_report(
                    outcomes, about, Anonymiser(publish), ours, [*describe_skipped(facts), *host_check_lines()]
                )
            )
    return print_summary(session, outcomes, path, describe_skipped(facts))


def describe_skipped(facts: Sequence[dict[str, Any]]) -> list[str]:
    """Return a line for each host on which the self-test does not run the coordinator."""
    return [
        msg(
            "The coordinator and SMF instances are not tried on {host}: {reason}.",
            host=host_facts["name"],
            reason=host_facts["coordinator_obstacle"],
        )
        for host_facts in facts
        if host_facts.get("coordinator_obstacle")
    ]


def common_brands(facts: Sequence[dict[str, Any]]) -> list[str]:
    """Return the zone brands that all hosts have."""
    return [name for name in facts[0]["brands"] if all(name in host_facts["brands"] for host_facts in facts)]


def prepare_hosts(hosts: Hosts, facts: Sequence[dict[str, Any]], wanted: TrialOptions) -> None:
    """Check the prerequisites, and lock the hosts against another self-test. Raises Failed, TrialFailed."""
    if len(hosts) > 1:
        first, second = facts
        if first["name"] == second["name"]:
            raise Failed(
                msg("{host} is this host, or has its name", host=hosts[1].name), msg("name another host: --with HOST")
            )
        if first["hostid"] == second["hostid"]:
            raise Failed(
                msg(
                    "both hosts have the hostid {hostid}, which ZFS uses to identify a pool's owner",
                    hostid=first["hostid"],
                ),
                with_orderly_reboot(
                    msg("remove /etc/hostid on one of them, svcadm restart svc:/system/hostid, and reboot it")
                ),
            )
        if first["sundog"] != second["sundog"]:
            raise Failed(
                msg(
                    "{host} has sundog {version}, and this host {own_version}",
                    host=hosts[1].name,
                    version=second["sundog"],
                    own_version=first["sundog"],
                ),
                msg("install the same version on both"),
            )
    try:
        for host in hosts:
            host.do("open")
            host.do("room", size=wanted.size // 2 if wanted.brand else wanted.size, zone=bool(wanted.brand))
            if wanted.address:  # check now, before the slow installation of a zone
                host.do("free", cidr=wanted.address)
    except OSError as error:
        raise Failed(msg("{file}: {error}", file=error.filename or TRIAL_DIRECTORY, error=strerror(error))) from None


@contextmanager
def open_report(path: str) -> Iterator[TextIO]:
    """Open the report before the test starts, so that a bad path is found early. Raises Failed."""
    try:
        with open(path, "w", encoding="utf-8") as file:
            file.write(" " * REPORT_RESERVE_BYTES)  # detect a full disk now, not at the end
            file.flush()
            file.seek(0)
            file.truncate()
            yield file
    except OSError as error:
        raise Failed(
            msg("{path}: {error}", path=path, error=strerror(error)), msg("name another file: --report FILE")
        ) from None


def host_check_lines() -> list[str]:
    """Return the results of 'sundog check --here' on this host, for the report."""
    from sundog.resource import names
    from sundog.solaris.host import Host
    from sundog.support.host import requirements

    results = requirements.check_requirements(Host(), names())
    others = [f"  {result}" for result in results if result.state != requirements.AS_ASSUMED]
    return [
        "",
        f"sundog check --here: {len(results) - len(others)} of {len(results)} checks passed",
        *others,
    ]


def choose_settings(known: Sequence[str], address: str, brand: str, install: str, no_zone: bool) -> TrialOptions:
    """Choose the zone brand and the other settings of the self-test. Raises Failed."""
    if no_zone:
        return TrialOptions("", "", zone.POOL_ONLY_SIZE, address)
    if brand and known and brand not in known:
        raise Failed(
            msg("this host has no brand {brand}", brand=brand), msg("it has {brands}", brands=", ".join(known))
        )
    if brand and brand not in zone.BRAND_REQUIREMENTS and not install:
        raise Failed(
            msg("a zone of brand {brand} is installed from an image", brand=brand),
            msg(
                "name the image: --zone-install '-s FILE', as 'zoneadm install' takes it; "
                "or choose another brand: {brands}",
                brands=", ".join(name for name in zone.BRAND_REQUIREMENTS if name in known or not known),
            ),
        )
    brand = brand or zone.fastest_brand(known)
    if not brand:
        raise Failed(
            msg("this host has no zone brand that the self-test can install without an image"),
            msg("name a brand and its image with --zone-brand BRAND --zone-install WORDS, or use --no-zone"),
        )
    return TrialOptions(brand, install, zone.BRAND_REQUIREMENTS.get(brand, zone.OTHER_BRAND).size, address)


def format_plan(facts: Sequence[dict[str, Any]], wanted: TrialOptions) -> str:
    names = [str(host_facts["name"]) for host_facts in facts]
    lines = [
        msg(
            "On this host ({host}) and on {other} the self-test creates, and later removes:",
            host=names[0],
            other=names[1],
        )
        if names[1:]
        else msg("On this host ({host}) the self-test creates, and later removes:", host=names[0]),
        "  "
        + msg(
            "a pool {name} in a file in {trial_directory}, which grows up to {size} MB",
            name=NAME,
            trial_directory=TRIAL_DIRECTORY,
            size=wanted.size >> 20,
        ),
    ]
    if wanted.brand:
        takes = (
            msg("an unknown time")
            if wanted.install
            else zone.BRAND_REQUIREMENTS.get(wanted.brand, zone.OTHER_BRAND).takes
        )
        lines.append(
            "  "
            + msg(
                "a zone {name} of brand {brand} on it; to install it takes {duration}",
                name=NAME,
                brand=wanted.brand,
                duration=takes,
            )
        )
    lines.append(
        "  " + msg("the address {address}, if it is not in use", address=wanted.address)
        if wanted.address
        else "  " + msg("an address on a network within this host (etherstub sdtrial0 with two VNICs)")
    )
    lines.append("  " + msg("encrypted datasets, replicas and drills in that pool, including a copy of any zone"))
    lines.append("  " + msg("NFS shares of empty datasets for 127.0.0.1; the NFS server runs meanwhile"))
    if wanted.coordinators:
        lines.append(
            "  "
            + msg("a configuration in /etc/sundog, with which Sundog's services run these as group {name}", name=NAME)
        )
    lines += [msg("Nothing else is changed. Do not run this on production hosts."), *describe_skipped(facts)]
    return join(
        "\n",
        [
            *lines,
            *(
                msg(
                    "Careful: {host} is in a cluster, and runs {groups}.",
                    host=host_facts["name"],
                    groups=", ".join(host_facts["groups"]),
                )
                for host_facts in facts
                if host_facts["groups"]
            ),
        ],
    )


@contextmanager
def handle_signals(run: CommandRecorder) -> Iterator[None]:
    """Make Ctrl-C, a hangup or SIGTERM end only the running command, so that the cleanup still takes place."""
    before = {number: signal.signal(number, run.end) for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)}
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


def clean_up(here: LocalTestHost, hosts: Hosts) -> StepOutcome:
    """Remove everything that the self-test created, whatever has happened. Further signals do not interrupt this."""
    here.run.finish()
    begun = time.monotonic()
    errors: list[str] = []
    for host in hosts:
        try:
            errors += [msg("{host}: {text}", host=host.name, text=text) for text in host.do("clean")]
        except TrialFailed as error:
            errors.append(str(error))
    return StepOutcome(
        msg("remove everything that the self-test created"),
        FAILED if errors else PASSED,
        msg("{errors}; try again: {command}", errors=join("; ", errors), command=CLEAN_COMMAND) if errors else "",
        time.monotonic() - begun,
        tuple(here.log),
    )


def clean_leftovers(session: Session, here: LocalTestHost) -> int:
    """Remove what a killed self-test left behind. Return the exit status. Raises Failed."""
    try:
        here.player.made.open()
        objects = list(here.player.made.things)
    except OSError as error:
        raise Failed(
            msg("{trial_directory}: {error}", trial_directory=TRIAL_DIRECTORY, error=strerror(error))
        ) from None
    here.run.finish()
    errors = here.do("clean")
    if errors:
        raise Failed(join("; ", errors))
    session.record_change(bool(objects))
    session.print_result(
        msg("removed: {objects}", objects=join(", ", map(label_object, objects)))
        if objects
        else msg("no self-test has left anything on this host"),
        {"ok": True, "removed": objects},
    )
    return 0


def print_progress(session: Session, text: str) -> None:
    if not session.json:
        dialogue.echo(join("\n", map(formatting.printable, translate(text).split("\n"))))


def print_outcome(session: Session, outcome: StepOutcome) -> None:
    print_progress(
        session,
        f"{formatting.pad(word(outcome.verdict), 7)} {outcome.took_s:6.1f} s  "
        + outcome.text
        + (msg(": {result}", result=outcome.said) if outcome.said else ""),
    )


def print_summary(session: Session, outcomes: list[StepOutcome], path: str, left_out: Sequence[str] = ()) -> int:
    """Print the summary, and return the exit status."""
    ok = all(outcome.verdict != FAILED for outcome in outcomes)
    steps: list[dict[str, Any]] = [
        {"step": outcome.text, "verdict": outcome.verdict, "said": outcome.said, "took_s": round(outcome.took_s, 3)}
        for outcome in outcomes
    ]
    assumptions = [
        {
            "code": outcome.assumption.code,
            "assumption": outcome.assumption.text,
            "verdict": SKIPPED if outcome.is_ended else outcome.verdict,
            "seen": outcome.said,
            "affects": outcome.assumption.affects,
        }
        for outcome in outcomes
        if outcome.assumption is not None
    ]
    for paragraph in report.describe_failed_assumptions(outcomes):
        print_progress(session, paragraph)
    text = msg("{summary}; the report is in {path}", summary=report.summary(outcomes), path=path)
    ended = any(outcome.is_ended for outcome in outcomes)
    session.record_change()
    session.print_result(
        text if ok or ended else msg("{text}; it shows what failed, so attach it to a bug report", text=text),
        {"ok": ok, "steps": steps, "report": path, "not_tried": list(left_out), "assumptions": assumptions},
    )
    return 0 if ok else Failed.exit
