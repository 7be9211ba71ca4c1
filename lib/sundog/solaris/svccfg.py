"""Runs svccfg(8) batches that create instances, and reports which subcommand failed."""

import re
from collections.abc import Sequence
from collections.abc import Set as AbstractSet

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris import smf
from sundog.system import host_speed
from sundog.system.run import CommandFailed, Run

MAX_TOKEN_BYTES = 1024
_TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|[^\s"=()>]+')
_ERROR_PREFIX = re.compile(r"svccfg(?: \(.*?, line (\d+)\))?: ")
#: The line that `list` prints when an instance is selected.
_LIST_OF_INSTANCE = ":properties"


class BatchFailed(CommandFailed):
    """A batch of svccfg failed.

    The message names no temporary file and no value, so one fault always gives the same text.
    """

    def __init__(self, failed: CommandFailed, batch: str) -> None:
        super().__init__(failed.done, failed.remedy)
        message = failed.done.last_line
        lines = batch.splitlines()
        prefix = _ERROR_PREFIX.match(message)
        line_number = int(prefix[1]) if prefix and prefix[1] else 0
        self.said = message[prefix.end() :] if prefix else message or None
        if failed.done.timed_out:
            self.what = msg(
                "svccfg did not finish within {timeout_s:g} s", timeout_s=host_speed.scale(smf.BATCH_TIMEOUT_S)
            )
        elif 0 < line_number <= len(lines):
            self.what = msg("svccfg refused '{command}'", command=_without_value(lines[line_number - 1]))
        else:
            self.what = msg("svccfg failed with status {status}", status=failed.done.rc)


def run_batch(run: Run, batch: str) -> str:
    """Run a batch and return its output.

    Raises SundogError, before anything is run if a token is too long for svccfg.
    """
    selected = ""
    for line in batch.splitlines():
        selected = line.partition(" ")[2] if line.startswith("select ") else selected
        if len(line.encode()) > MAX_TOKEN_BYTES and any(
            len(token.encode()) > MAX_TOKEN_BYTES for token in _TOKEN.findall(line)
        ):
            raise SundogError(
                msg(
                    "the value in '{command}' of {selected} is longer than the {max_token_bytes} bytes "
                    "that svccfg accepts",
                    command=_without_value(line),
                    selected=selected,
                    max_token_bytes=MAX_TOKEN_BYTES,
                )
            )
    try:
        return smf.run_svccfg(run, batch)
    except CommandFailed as failed:
        raise BatchFailed(failed, batch) from failed


def add_instances(run: Run, fmris: Sequence[str], existing: AbstractSet[str]) -> dict[str, set[str]]:
    """Add the instances that do not exist. Map each FMRI to the names of its own property groups. Raises SundogError.

    `existing` holds the instances that svcs showed. It may omit instances that an interrupted batch has left behind.
    """
    missing = [fmri for fmri in fmris if fmri not in existing]
    services = list(dict.fromkeys(fmri.rpartition(":")[0] for fmri in missing))
    hidden = {f"{service}:{name}" for service in services for name in _instance_names(run, service)}
    adding = [fmri.rpartition(":") for fmri in missing if fmri not in hidden]
    output = run_batch(
        run,
        "".join(f"select {service}\nadd {name}\n" for service, _, name in adding)
        + "".join(f"select {fmri}\nlist\nlistpg\n" for fmri in fmris),
    )
    sections = output.split(_LIST_OF_INSTANCE)[1:]
    if len(sections) != len(fmris):  # this version of svccfg prints a different separator
        sections = [run_batch(run, f"select {fmri}\nlistpg\n") for fmri in fmris]
    return {fmri: set(_first_words(section)) for fmri, section in zip(fmris, sections)}


def _instance_names(run: Run, service: str) -> list[str]:
    return _first_words(run_batch(run, f"select {service}\nlist\n"))


def _first_words(text: str) -> list[str]:
    return [line.split()[0] for line in text.splitlines() if line.strip()]


def _without_value(line: str) -> str:
    return line.partition(" = ")[0]
