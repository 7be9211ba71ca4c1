"""Copies the scripts of resources and monitors, so that they travel with the configuration."""

import codecs
import posixpath
import re
import shlex

from sundog.clusterpro.importer.bash_features import find_bash_features
from sundog.clusterpro.importer.draft import PLACEHOLDER, TODO, Draft, display_name
from sundog.clusterpro.importer.elements import CARRIED_OVER, CHANGED, NOT_SUPPORTED, Element, KeyPath, Outcome
from sundog.clusterpro.importer.script_references import (
    COMMAND_DIRECTORIES,
    NEC_COMMANDS,
    NEC_DIRECTORY,
    FileIndex,
    find_foreign_commands,
)
from sundog.config.exposed_secrets import seems_to_contain_password
from sundog.config.fields import quoted
from sundog.config.script_files import SCRIPTS_PREFIX, ScriptFile
from sundog.messages import join, msg

#: A larger file next to a script, such as a log or a core dump, travels only if a script names it.
MAX_NEIGHBOUR_BYTES = 256 << 10
_DROP_DIRECTORY = msg("call the clp commands by their names alone, which finds those of Sundog")
_REPLACE_CALL = msg("remove or replace the call; see docs/reference/clusterpro-commands.md")
_SHELL_SAFE = re.compile(r"[\w./@+-]+(?: +[\w./@+=:,%-]+)*", re.ASCII)


def convert_script(draft: Draft, element: Element, path: KeyPath, folder: str, new_folder: str) -> None:
    """Set the command at `path` from a script's path in clp.conf.

    An absolute path names a program that is installed on every server. A relative one is below `folder` of the input,
    and moves to `new_folder`. Both folders are relative to `scripts`.
    """
    if element.text.startswith("/"):
        _convert_installed_program(draft, element, path)
        return
    relative = posixpath.normpath(element.text)
    if ".." in re.split(r"[/\\]", f"{folder}/{relative}"):
        text = msg(
            "the script {script} in {folder} leaves its folder", script=quoted(element.text), folder=quoted(folder)
        )
        draft.add_fault("leaves-folder", element, text, msg("give a file in that folder, or an absolute path"))
        return
    name = f"{SCRIPTS_PREFIX}{folder}/{relative}"
    new_name = f"{SCRIPTS_PREFIX}{new_folder}/{_portable_name(relative)}"
    draft.set(path, new_name, element)
    if name in draft.source.files:
        _copy_file(draft, name, new_name)
        _copy_neighbours(draft, f"{SCRIPTS_PREFIX}{folder}/", f"{SCRIPTS_PREFIX}{new_folder}/")
        element.mark_carried(path, msg("the script travels with the configuration"))
        return
    parts = name.split("/")
    above = ("/".join(parts[:length]) for length in range(1, min(len(parts), 20) + 1))
    unreadable = next((draft.source.unreadable[step] for step in above if step in draft.source.unreadable), None)
    if unreadable and unreadable.leaves_folder:
        text = msg("{file} is not read: {reason}", file=display_name(name), reason=unreadable.reason)
        draft.add_fault("leaves-folder", element, text, msg("replace the link with a copy of the script"))
        return
    draft.add_item(("scripts",), new_name, new_name)
    if unreadable:
        text = msg("the script {file} cannot be read: {reason}", file=display_name(name), reason=unreadable.reason)
    else:
        text = msg("the script {file} is missing", file=display_name(name))
    action = msg(
        "copy it to {new_name} next to cluster.yaml, or import the whole folder of 'clpcfctrl --pull'",
        new_name=new_name,
    )
    element.mark_changed(path, text, action)
    draft.add_note(TODO, "missing-script", element, ("scripts", new_name), text, action)


def _convert_installed_program(draft: Draft, element: Element, path: KeyPath) -> None:
    """CLUSTERPRO takes a path with arguments, but Sundog runs a shell. Each word is quoted, so that it stays a word."""
    if seems_to_contain_password(element.text):
        draft.set(path, PLACEHOLDER)
        action = msg("put the command into a script that reads the password from a file, and name that script here")
        draft.add_todo("password-in-command", element, path, msg("the command seems to contain a password"), action)
        return
    command = element.text
    if not _SHELL_SAFE.fullmatch(command):
        try:
            command = shlex.join(shlex.split(command))
        except ValueError:
            command = shlex.join(command.split())
    draft.set(path, command, element)
    missing = find_foreign_commands(command.encode())
    if command.startswith(f"{NEC_COMMANDS}/"):
        text = msg("the program is a command of CLUSTERPRO, which cannot reach Sundog")
        draft.add_todo(
            "clusterpro-command",
            element,
            path,
            text,
            msg("name a script here, and call the clp commands by their names alone, which finds those of Sundog"),
        )
    elif missing:
        text = msg("the command uses {missing}, which Sundog does not provide", missing=missing[0].name)
        draft.add_todo("clusterpro-command", element, path, text, _REPLACE_CALL)
    elif command.startswith(f"{NEC_DIRECTORY}/"):
        element.mark_changed(
            path, msg("the program is in CLUSTERPRO's directory"), msg("move it before you uninstall CLUSTERPRO")
        )
    elif command != element.text:
        element.mark_changed(path, msg("the words are quoted, so that no shell expands them"), msg("check the command"))
    else:
        element.mark_carried(path, msg("the program must be installed on every node, as before"))
    element.is_public = False  # the arguments may be confidential


def _portable_name(name: str) -> str:
    """Replace each character that a distributed file's name cannot have with its code."""
    return re.sub(r"[^A-Za-z0-9_./@-]", lambda match: f"+{ord(match[0]):x}+", name)


def _copy_neighbours(draft: Draft, folder: str, new_folder: str) -> None:
    """Copy the other files of a script's folder, which the script may read."""
    for name, data in draft.source.files.items():
        if name.startswith(folder) and name not in draft.file_outcomes:
            new_name = new_folder + name.removeprefix(folder)
            draft.neighbour_names[name] = new_name
            if not ScriptFile.objection(new_name) and len(data) <= MAX_NEIGHBOUR_BYTES:
                _copy_file(draft, name, new_name)


def _copy_file(draft: Draft, name: str, new_name: str) -> None:
    data = draft.source.files[name]
    target = ("scripts", new_name)
    outcome = Outcome(CARRIED_OVER, target, msg("byte for byte"))
    first_line = data.partition(b"\n")[0]
    is_shell_script = name.endswith(".sh") or first_line.removeprefix(codecs.BOM_UTF8).startswith(b"#!")
    if is_shell_script and (first_line.endswith(b"\r") or data.startswith(codecs.BOM_UTF8)):
        data = data.removeprefix(codecs.BOM_UTF8).replace(b"\r\n", b"\n")
        outcome = Outcome(CHANGED, target, msg("CR LF or a byte order mark was removed, because no shell accepts them"))
    if NEC_DIRECTORY.encode() in data:
        line = data.count(b"\n", 0, data.index(NEC_DIRECTORY.encode())) + 1
        outcome = outcome._replace(
            action=msg(
                "line {line} names {nec_directory}: change it before you uninstall CLUSTERPRO",
                line=line,
                nec_directory=NEC_DIRECTORY,
            )
        )
    draft.files[new_name] = data
    draft.file_outcomes[name] = outcome
    draft.add_item(("scripts",), new_name, new_name)


def follow_references(draft: Draft) -> None:
    """Copy the files that the copied ones name, such as a shared library. Leave what cannot work to a person."""
    index = FileIndex([*draft.source.files, *draft.source.unreadable])
    seen = set(draft.file_outcomes)
    pending = list(draft.file_outcomes)
    while pending:
        script = pending.pop(0)
        _report_foreign_commands(draft, script)
        for name, line in index.take_files_named_in(script, draft.source.files[script]):
            if name in seen:
                continue
            seen.add(name)
            new_name = draft.neighbour_names.get(name, name)
            unreadable = draft.source.unreadable.get(name)
            obstacle = unreadable.reason if unreadable else ScriptFile.objection(new_name)
            if obstacle:
                text = msg("{place} names {file}, which was not copied: {reason}")
                action = msg(
                    "put a copy with a plain ASCII name below scripts/, list it in the key scripts, and use that"
                )
                _add_script_todo(
                    draft, "missing-file", script, line, text, action, file=display_name(name), reason=obstacle
                )
            else:
                _copy_file(draft, name, new_name)
                pending.append(name)
    _report_bash_features(draft)


def _report_bash_features(draft: Draft) -> None:
    for script, (feature, line) in find_bash_features({name: draft.source.files[name] for name in draft.file_outcomes}):
        text = msg("{place} uses {feature} of bash, but /bin/sh is ksh93")
        action = msg("begin the script, and each script that sources it, with #!/bin/bash")
        _add_script_todo(draft, "needs-bash", script, line, text, action, feature=quoted(feature))


def _report_foreign_commands(draft: Draft, script: str) -> None:
    for name, line in find_foreign_commands(draft.source.files[script]):
        if name in COMMAND_DIRECTORIES:
            text, action = msg("{place} uses {name}, whose commands cannot reach Sundog"), _DROP_DIRECTORY
        else:
            text = msg("{place} runs {name}, which Sundog does not provide")
            action = _REPLACE_CALL
        _add_script_todo(draft, "clusterpro-command", script, line, text, action, name=name)


def _add_script_todo(
    draft: Draft, code: str, script: str, line: int, template: str, action: str, **values: str
) -> None:
    outcome = draft.file_outcomes[script]
    text = template.format(place=msg("line {line}", line=line), **values)
    draft.file_outcomes[script] = outcome._replace(action=join(": ", (text, action)))
    place = msg("line {line} of {file}", line=line, file=outcome.target[-1])
    draft.add_note(
        TODO,
        code,
        draft.root,
        outcome.target,
        template.format(place=place, **values),
        action,
    )


def account_for_other_files(draft: Draft) -> None:
    """Give an outcome to each file of the input that was not copied."""
    action = msg("if a script needs it, copy it below scripts/ and list it in the key scripts")
    for name in draft.source.files:
        objection = ScriptFile.objection(draft.neighbour_names.get(name, name))
        text = (
            msg("its name is not allowed: {objection}", objection=objection)
            if objection
            else msg("no imported resource, monitor or script names it")
        )
        draft.file_outcomes.setdefault(name, Outcome(NOT_SUPPORTED, (), text, action))
    for name, unreadable in draft.source.unreadable.items():
        draft.file_outcomes[name] = Outcome(
            NOT_SUPPORTED, (), msg("it was not read: {reason}", reason=unreadable.reason), action
        )
