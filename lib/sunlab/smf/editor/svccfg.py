"""svccfg(8), which edits the current values in the repository. They take effect at a refresh. Each request is one
commit.

The subcommands are in editor/entities.py (services and instances), editor/property_commands.py (their properties) and
editor/bundle.py (manifests and profiles).
"""

from typing import TYPE_CHECKING

from sunlab.smf.command_line import UsageError, options_by_letter, parse_options
from sunlab.smf.configd.repository import Instance
from sunlab.smf.editor import entities, syntax
from sunlab.smf.editor.session import Subcommand, SvccfgSession
from sunlab.smf.editor.syntax import SvccfgError, SvccfgSyntaxError, TokenTooLong, Word
from sunlab.smf.restarter import instance_spec
from sunlab.smf.restarter.messages import ActionRequested

if TYPE_CHECKING:
    from sunlab.smf.request import Reply, Request
    from sunlab.smf.startd_interface import Startd

USAGE = """Usage:\tsvccfg [-v] [-s FMRI] [-f file]
\tsvccfg [-v] [-s FMRI] <command> [args]"""
NOT_MODELLED = ("editprop", "set", "describe", "repository", "restore", "cleanup", "delhash", "listpat", "listcust")
CHECKHASH_ARGUMENT = "SVCCFG_CHECKHASH=1"  # precedes the options if it is set in the caller's environment
MAX_COMMAND_LENGTH = 2047  # characters of a command that is given as operands


def run(startd: "Startd", request: "Request", reply: "Reply") -> int:
    checks = request.args[:1] == [CHECKHASH_ARGUMENT]
    try:
        pairs, operands = parse_options(
            request.args[checks:], "vs:f:" + ("z:" if startd.platform.smf_zone_options else "")
        )
    except UsageError as error:
        reply.err(f"svccfg: {error}\n{USAGE}")
        return 2
    options = options_by_letter(pairs)
    session = SvccfgSession(startd, request, reply, "v" in options)
    session.checks_hashes = checks
    if "f" in options or not operands:
        text = request.input
        session.source = options.get("f", "-")
        session.source = "<stdin>" if session.source == "-" else session.source
    else:
        # The operands are joined with spaces into one command (svccfg_main.c), so 'setprop a/b = c' may be a single
        # operand.
        text = " ".join(operands)[:MAX_COMMAND_LENGTH]
    try:
        if "s" in options:
            source = session.source
            session.source = ""
            entities.select_entity(session, options["s"])
            session.source = source
        for command in syntax.parse_commands(text):
            session.line = command.line
            if not run_subcommand(session, command.words):
                break
            check_partial_dependencies(session)
    except TokenTooLong as error:
        reply.out(str(error))
        return 1
    except SvccfgError as error:
        if str(error):
            session.warn(str(error))
        return 1
    return 0


def run_subcommand(session: SvccfgSession, words: tuple[Word, ...]) -> bool:
    """Run one subcommand. Return False if it ends the session; raise `SvccfgError` if it fails."""
    name = syntax.unquote(words[0]) if words[0].kind in ("word", "string") else ""
    if name in ("end", "exit", "quit"):
        return False
    if name in NOT_MODELLED:
        raise SvccfgError(f"{name}: not modelled in this lab")
    subcommand = load_subcommands(session.startd.platform.layers).get(name)
    if subcommand is None:
        raise SvccfgError(f'Unknown command "{name}".') if name else SvccfgSyntaxError()
    subcommand(session, words[1:])
    return True


def check_partial_dependencies(session: SvccfgSession) -> None:
    """Let svc.startd read a new instance at the worst possible moment.

    The real svc.startd reads it some time after general/enabled is set. If a dependency is only partly written then,
    the instance goes to maintenance (graph.c, set_dependencies). The behaviour of Solaris is not known.
    """
    instance = session.entity
    if not isinstance(instance, Instance) or session.startd.platform.incomplete_instances:
        return
    if instance in session.newly_managed and instance_spec.read_spec(instance.current()).invalid:
        session.newly_managed.remove(instance)
        session.startd.queue.append(ActionRequested(instance.text, "maintenance", "invalid_dependency"))


def load_subcommands(layers: bool) -> dict[str, Subcommand]:
    """Return the subcommands of this platform. Their modules are imported at the first use of svccfg."""
    from sunlab.smf.editor import bundle, notify, property_commands

    subcommands: dict[str, Subcommand] = {
        **entities.SUBCOMMANDS,
        **property_commands.SUBCOMMANDS,
        **bundle.SUBCOMMANDS,
        **notify.SUBCOMMANDS,
    }
    if layers:
        from sunlab.smf.editor import layer

        subcommands.update(layer.SUBCOMMANDS)
    return subcommands
