"""`sundog trial`: prove on hosts that may be played with that a pool, a zone and an address move as Sundog expects."""

import os
import signal
import sys
import time
from contextlib import ExitStack, contextmanager
from typing import Any, Iterator, Sequence, TextIO, Union

import click

from sundog.cli.parts.session import EXITS, Failed, Session, json_option, pass_session
from sundog.config.fields import BadValue, Cidr
from sundog.terminal import show
from sundog.trial import report, zone
from sundog.trial.alone import Wanted, alone
from sundog.trial.course import FAILED, PASSED, Log, Outcome, carry_out
from sundog.trial.far import Far, Served
from sundog.trial.made import FOLDER, NAME, TrialFailed
from sundog.trial.player import CLEAN, Player
from sundog.trial.record import Recorder
from sundog.trial.standins import StandIns
from sundog.trial.together import together


class Here:
    """This host, as one that plays along."""

    def __init__(self, log: Log) -> None:
        self.run = Recorder()
        self.log = log
        self.player = Player(self.run)
        self.name = os.uname().nodename

    def do(self, name: str, **given: Any) -> Any:
        try:
            return self.player.do(name, **given)
        finally:
            self.log += [(self.name, done) for done in self.run.take()]

    def close(self) -> None:
        """The notes and the lock go if nothing is left."""
        self.player.made.close()


Hosts = Sequence[Union[Here, Far]]
#: More than a report has.
ROOM = 1 << 20


def free_address(context: click.Context, option: click.Parameter, value: str) -> str:
    try:
        return Cidr.parse(value.strip()) if value else ""
    except BadValue as error:
        raise click.BadParameter(str(error), context, option) from error


@click.command(epilog=EXITS)
@click.option(
    "--address",
    default="",
    metavar="ADDRESS/PREFIX",
    callback=free_address,
    help="A free address of your network. Without it, one on a network within this host.",
)
@click.option(
    "--with",
    "other",
    default="",
    metavar="HOST",
    help="Have them move between this host and that one, which 'ssh HOST' reaches as root.",
)
@click.option("--ssh", default="ssh", show_default=True, metavar="COMMAND", help="What reaches the other host.")
@click.option("--zone-brand", default="", metavar="BRAND", help="Without it, the one that is installed fastest.")
@click.option(
    "--zone-install",
    default="",
    metavar="WORDS",
    help="More words for 'zoneadm install', as '-c /root/zone.xml' or '-s /tank/image.zfs.gz'.",
)
@click.option("--no-zone", is_flag=True, help="Try the pool and the address alone.")
@click.option(
    "--publish",
    multiple=True,
    metavar="WORD",
    help="A name or address that the report may tell. May be given several times.",
)
@click.option("--report", "path", default="", metavar="FILE", help="Without it, sundog-trial-DATE.txt in this folder.")
@click.option("--yes", is_flag=True, help="Do not ask at a terminal.")
@click.option("--clean", is_flag=True, help="Only take away what a trial that was killed has left on this host.")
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
    """Try on this host, or between two, whether a pool, a zone and an address move as Sundog expects.

    Do this on a host that may be played with. The trial makes a pool in a file, a zone on it and an address, all of its
    own, and starts, stops, moves and takes them over by the very code that a cluster runs. On a host without a
    configuration it then starts the coordinator, which runs them as a group of SMF instances. It needs no cluster, and
    leaves nothing behind but a report, also after control-C.

    The report has every command that ran, with its output and time. Names and addresses are replaced by stand-ins, so
    that you can send it in.

    \b
    Examples:
      sundog trial
      sundog trial --address 10.0.0.99/24 --zone-brand sparse --yes
      sundog trial --with n2 --address 10.0.0.99/24
      sundog trial --no-zone --json
      sundog trial --clean
    """
    if os.geteuid():
        raise Failed("a trial makes pools, zones and addresses, which only root may do", "run it as root")
    log: Log = []
    here = Here(log)
    if clean:
        return cleaned(session, here)
    if serve:
        with ended_by_signals(here.run):
            Served(here.run, here.player).serve(0, 1)
        return 0
    with ExitStack() as stack:
        hosts: list[Union[Here, Far]] = [here]
        stack.callback(here.close)
        if other:
            hosts.append(Far(other, ssh, here.run.is_over, log))
            stack.callback(hosts[1].close)
        facts = [host.do("facts") for host in hosts]
        wanted = chosen(brands_of(facts), address, zone_brand, zone_install, no_zone)
        wanted = wanted._replace(
            coordinators=tuple(host.name for host, one in zip(hosts, facts) if not one.get("coordinator_obstacle"))
        )
        begin(hosts, facts, wanted)
        asks = not yes and sys.stdin.isatty()
        if asks or not session.json:
            click.echo(plan(facts, wanted), err=session.json)
        if asks and not click.confirm("Begin?", err=True):
            raise Failed("it was not done")
        path = path or time.strftime("sundog-trial-%Y%m%d-%H%M%S.txt")
        with reporting(path) as file:
            with ended_by_signals(here.run):
                steps = together(here, hosts[1], wanted) if other else alone(here, wanted)
                outcomes = carry_out(steps, hosts, log, lambda outcome: told(session, outcome))
                outcomes.append(last(here, hosts))
                told(session, outcomes[-1])
            ours = [address.partition("/")[0]] if address else []
            about = {str(one["name"]): one for one in facts}
            file.write(report.written(outcomes, about, StandIns(publish), ours, [*not_tried(facts), *assumed()]))
    return said(session, outcomes, path, not_tried(facts))


def not_tried(facts: Sequence[dict[str, Any]]) -> list[str]:
    """Return a line for each host whose coordinator the trial leaves alone."""
    return [
        f"The coordinator and SMF instances are not tried on {one['name']}: {one['coordinator_obstacle']}."
        for one in facts
        if one.get("coordinator_obstacle")
    ]


def brands_of(facts: Sequence[dict[str, Any]]) -> list[str]:
    """Those that each host has."""
    return [name for name in facts[0]["brands"] if all(name in one["brands"] for one in facts)]


def begin(hosts: Hosts, facts: Sequence[dict[str, Any]], wanted: Wanted) -> None:
    """See that nothing is in the way, and that no other trial begins. Raises Failed, TrialFailed."""
    if len(hosts) > 1:
        one, other = facts
        if one["name"] == other["name"]:
            raise Failed(f"{hosts[1].name} is this host, or has its name", "name another host: --with HOST")
        if one["hostid"] == other["hostid"]:
            raise Failed(
                f"both hosts have the hostid {one['hostid']}, by which a pool knows its owner",
                "remove /etc/hostid on one of them, svcadm restart svc:/system/hostid, and reboot it",
            )
        if one["sundog"] != other["sundog"]:
            raise Failed(
                f"{hosts[1].name} has sundog {other['sundog']}, and this host {one['sundog']}",
                "install the same on both",
            )
    try:
        for host in hosts:
            host.do("open")
            host.do("room", size=wanted.size // 4 if wanted.brand else wanted.size, zone=bool(wanted.brand))
            if wanted.address:  # before a zone is installed for as long as that takes
                host.do("free", cidr=wanted.address)
    except OSError as error:
        raise Failed(f"{error.filename or FOLDER}: {error.strerror}") from None


@contextmanager
def reporting(path: str) -> Iterator[TextIO]:
    """Opened before anything is done: who has waited for a report wants one. Raises Failed."""
    try:
        with open(path, "w", encoding="utf-8") as file:
            file.write(" " * ROOM)  # so that a full disk is not found at the end
            file.flush()
            file.seek(0)
            file.truncate()
            yield file
    except OSError as error:
        raise Failed(f"{path}: {error.strerror}", "name another file: --report FILE") from None


def assumed() -> list[str]:
    """What 'sundog check --here' finds on this host, for the report."""
    from sundog.resource import names
    from sundog.solaris.host import Host
    from sundog.support.host import table

    found = table.looked_at(Host(), names())
    others = [f"  {one}" for one in found if one.state != table.AS_ASSUMED]
    return [
        "",
        f"sundog check --here: {len(found) - len(others)} of {len(found)} things are as Sundog assumes them",
        *others,
    ]


def chosen(known: Sequence[str], address: str, brand: str, install: str, no_zone: bool) -> Wanted:
    """Raises Failed."""
    if no_zone:
        return Wanted("", "", zone.BARE, address)
    if brand and known and brand not in known:
        raise Failed(f"this host has no brand {brand}", f"it has {', '.join(known)}")
    if brand and brand not in zone.WAYS and not install:
        raise Failed(
            f"a zone of brand {brand} is installed from an image",
            "name that: --zone-install '-s FILE', as 'zoneadm install' takes it; or choose another brand: "
            + ", ".join(name for name in zone.WAYS if name in known or not known),
        )
    brand = brand or zone.quickest(known)
    if not brand:
        raise Failed(
            "this host has no brand of zones that a trial can install by itself",
            "name one with what it is installed from: --zone-brand BRAND --zone-install WORDS; or --no-zone",
        )
    return Wanted(brand, install, zone.WAYS.get(brand, zone.OTHER).size, address)


def plan(facts: Sequence[dict[str, Any]], wanted: Wanted) -> str:
    names = [str(one["name"]) for one in facts]
    lines = [
        f"On this host ({names[0]}) {f'and on {names[1]} ' if names[1:] else ''}the trial makes, and takes away again:",
        f"  a pool {NAME} in a file in {FOLDER}, which grows up to {wanted.size >> 20} MB",
    ]
    if wanted.brand:
        takes = "as long as that takes" if wanted.install else zone.WAYS.get(wanted.brand, zone.OTHER).takes
        lines.append(f"  a zone {NAME} of brand {wanted.brand} on it; to install it takes {takes}")
    lines.append(
        f"  the address {wanted.address}, if nobody has it"
        if wanted.address
        else "  an address on a network within this host (etherstub sdtrial0 with two VNICs)"
    )
    if wanted.coordinators:
        lines.append(f"  a configuration in /etc/sundog, with which Sundog's services run these as group {NAME}")
    lines += ["Nothing else is changed. Do this on hosts that may be played with.", *not_tried(facts)]
    return "\n".join(
        [
            *lines,
            *(
                f"Careful: {one['name']} is in a cluster, and runs {', '.join(one['groups'])}."
                for one in facts
                if one["groups"]
            ),
        ]
    )


@contextmanager
def ended_by_signals(run: Recorder) -> Iterator[None]:
    """Control-C, a lost terminal or a kill ends the command that runs; then all that was made is taken away."""
    before = {one: signal.signal(one, run.end) for one in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)}
    try:
        yield
    finally:
        for one, handler in before.items():
            signal.signal(one, handler)


def last(here: Here, hosts: Hosts) -> Outcome:
    """Take all away, whatever has happened; who asks for the end once more has it when nothing is left."""
    here.run.finish()
    begun = time.monotonic()
    wrong: list[str] = []
    for host in hosts:
        try:
            wrong += [f"{host.name}: {text}" for text in host.do("clean")]
        except TrialFailed as error:
            wrong.append(str(error))
    return Outcome(
        "take away all that was made",
        FAILED if wrong else PASSED,
        f"{'; '.join(wrong)}; try again: {CLEAN}" if wrong else "",
        time.monotonic() - begun,
        tuple(here.log),
    )


def cleaned(session: Session, here: Here) -> int:
    """Raises Failed."""
    try:
        here.player.made.open()
        things = list(here.player.made.things)
    except OSError as error:
        raise Failed(f"{FOLDER}: {error.strerror}") from None
    here.run.finish()
    wrong = here.do("clean")
    if wrong:
        raise Failed("; ".join(wrong))
    session.record_change(bool(things))
    session.say(
        f"taken away: {', '.join(things)}" if things else "no trial has left anything on this host",
        {"ok": True, "removed": things},
    )
    return 0


def tell(session: Session, text: str) -> None:
    if not session.json:
        click.echo("\n".join(map(show.printable, text.split("\n"))))


def told(session: Session, one: Outcome) -> None:
    tell(session, f"{one.verdict:7s} {one.took_s:6.1f} s  {one.text}" + (f": {one.said}" if one.said else ""))


def said(session: Session, outcomes: list[Outcome], path: str, left_out: Sequence[str] = ()) -> int:
    """The end of it; the exit status."""
    ok = all(one.verdict == PASSED for one in outcomes)
    steps: list[dict[str, Any]] = [
        {"step": one.text, "verdict": one.verdict, "said": one.said, "took_s": round(one.took_s, 3)} for one in outcomes
    ]
    text = f"{report.summary(outcomes)}; the report is in {path}"
    ended = any(one.is_ended for one in outcomes)
    session.record_change()
    session.say(
        text if ok or ended else f"{text}; send it in, and read there what failed",
        {"ok": ok, "steps": steps, "report": path, "not_tried": list(left_out)},
    )
    return 0 if ok else Failed.exit
