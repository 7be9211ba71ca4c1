"""svccfg(8): changes the repository's editing copy; only refresh makes them count. One request is one commit.

What the subcommands do is in entities.py (services and instances), propedit.py (their properties) and bundle.py
(manifests and profiles).
"""

from typing import TYPE_CHECKING

from sunlab.smf.configd.repository import Instance
from sunlab.smf.editor import batch, entities
from sunlab.smf.editor.batch import Refused, SyntaxWrong, TooLong, Word
from sunlab.smf.editor.session import Act, Session
from sunlab.smf.editor.session import operands as operands
from sunlab.smf.options import Usage, flags, split
from sunlab.smf.restarter import spec
from sunlab.smf.restarter.orders import Asked

if TYPE_CHECKING:
    from sunlab.smf.interface import Startd
    from sunlab.smf.request import Reply, Request

USAGE = """Usage:\tsvccfg [-v] [-s FMRI] [-f file]
\tsvccfg [-v] [-s FMRI] <command> [args]"""
NOT_MODELLED = ("editprop", "set", "describe", "repository", "restore", "cleanup", "delhash", "listpat", "listcust")
CHECKS = "SVCCFG_CHECKHASH=1"  # before the options, where the caller's environment has it
LONGEST = 2047  # characters of a command made of operands


def run(startd: "Startd", request: "Request", reply: "Reply") -> int:
    checks = request.args[:1] == [CHECKS]
    try:
        found, operands = split(request.args[checks:], "vs:f:" + ("z:" if startd.platform.smf_zone_options else ""))
    except Usage:
        reply.err(USAGE)
        return 2
    options = flags(found)
    session = Session(startd, request, reply, "v" in options)
    session.checks = checks
    if "f" in options or not operands:
        text = request.input
        session.source = options.get("f", "-")
        session.source = "<stdin>" if session.source == "-" else session.source
    else:
        # The operands are one command, joined by blanks (svccfg_main.c): 'setprop a/b = c' may be one of them.
        text = " ".join(operands)[:LONGEST]
    try:
        if "s" in options:
            where = session.source
            session.source = ""
            entities.select_by(session, options["s"])
            session.source = where
        for command in batch.commands(text):
            session.line = command.line
            if not carry_out(session, command.words):
                break
            find_half_written(session)
    except TooLong as why:
        reply.out(str(why))
        return 1
    except Refused as why:
        if str(why):
            session.say(str(why))
        return 1
    return 0


def carry_out(session: Session, words: tuple[Word, ...]) -> bool:
    """One subcommand; False ends the run. Raises Refused."""
    name = batch.bare(words[0]) if words[0].kind in ("word", "string") else ""
    if name in ("end", "exit", "quit"):
        return False
    if name in NOT_MODELLED:
        raise Refused(f"{name}: not modelled in this lab")
    act = acts(session.startd.platform.layers).get(name)
    if act is None:
        raise Refused(f'Unknown command "{name}".') if name else SyntaxWrong()
    act(session, words[1:])
    return True


def find_half_written(session: Session) -> None:
    """svc.startd reads a new instance some time after general/enabled is set; here at the worst moment.

    If a dependency is half written then, the instance goes to maintenance (graph.c, set_dependencies). What Solaris
    does is not known.
    """
    instance = session.entity
    if not isinstance(instance, Instance) or session.startd.platform.incomplete_instances:
        return
    if instance in session.taken_up and spec.read(instance.current()).invalid:
        session.taken_up.remove(instance)
        session.startd.queue.append(Asked(instance.text, "maintenance", "invalid_dependency"))


def acts(layers: bool) -> dict[str, Act]:
    """The subcommands of this platform. Their modules are imported when svccfg is first asked for."""
    from sunlab.smf.editor import bundle, notify, propedit

    found: dict[str, Act] = {**entities.ACTS, **propedit.ACTS, **bundle.ACTS, **notify.ACTS}
    if layers:
        from sunlab.smf.editor import layer

        found.update(layer.ACTS)
    return found
