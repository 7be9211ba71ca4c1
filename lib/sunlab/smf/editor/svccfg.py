"""svccfg(8), which edits the current values in the repository. They take effect at a refresh. Each request is one
commit.

The subcommands are in editor/entities.py (services and instances), editor/propedit.py (their properties) and
editor/bundle.py (manifests and profiles).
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
CHECKS = "SVCCFG_CHECKHASH=1"  # precedes the options if it is set in the caller's environment
LONGEST = 2047  # characters of a command that is given as operands


def run(startd: "Startd", request: "Request", reply: "Reply") -> int:
    checks = request.args[:1] == [CHECKS]
    try:
        pairs, operands = split(request.args[checks:], "vs:f:" + ("z:" if startd.platform.smf_zone_options else ""))
    except Usage:
        reply.err(USAGE)
        return 2
    options = flags(pairs)
    session = Session(startd, request, reply, "v" in options)
    session.checks = checks
    if "f" in options or not operands:
        text = request.input
        session.source = options.get("f", "-")
        session.source = "<stdin>" if session.source == "-" else session.source
    else:
        # The operands are joined with spaces into one command (svccfg_main.c), so 'setprop a/b = c' may be a single
        # operand.
        text = " ".join(operands)[:LONGEST]
    try:
        if "s" in options:
            source = session.source
            session.source = ""
            entities.select_by(session, options["s"])
            session.source = source
        for command in batch.commands(text):
            session.line = command.line
            if not carry_out(session, command.words):
                break
            find_half_written(session)
    except TooLong as error:
        reply.out(str(error))
        return 1
    except Refused as error:
        if str(error):
            session.say(str(error))
        return 1
    return 0


def carry_out(session: Session, words: tuple[Word, ...]) -> bool:
    """Run one subcommand. Return False if it ends the session; raise `Refused` if it fails."""
    name = batch.bare(words[0]) if words[0].kind in ("word", "string") else ""
    if name in ("end", "exit", "quit"):
        return False
    if name in NOT_MODELLED:
        raise Refused(f"{name}: not modelled in this lab")
    subcommand = acts(session.startd.platform.layers).get(name)
    if subcommand is None:
        raise Refused(f'Unknown command "{name}".') if name else SyntaxWrong()
    subcommand(session, words[1:])
    return True


def find_half_written(session: Session) -> None:
    """Let svc.startd read a new instance at the worst possible moment.

    The real svc.startd reads it some time after general/enabled is set. If a dependency is only partly written then,
    the instance goes to maintenance (graph.c, set_dependencies). The behaviour of Solaris is not known.
    """
    instance = session.entity
    if not isinstance(instance, Instance) or session.startd.platform.incomplete_instances:
        return
    if instance in session.taken_up and spec.read(instance.current()).invalid:
        session.taken_up.remove(instance)
        session.startd.queue.append(Asked(instance.text, "maintenance", "invalid_dependency"))


def acts(layers: bool) -> dict[str, Act]:
    """Return the subcommands of this platform. Their modules are imported at the first use of svccfg."""
    from sunlab.smf.editor import bundle, notify, propedit

    subcommands: dict[str, Act] = {**entities.ACTS, **propedit.ACTS, **bundle.ACTS, **notify.ACTS}
    if layers:
        from sunlab.smf.editor import layer

        subcommands.update(layer.ACTS)
    return subcommands
