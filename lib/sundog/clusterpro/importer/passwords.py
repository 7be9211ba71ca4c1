"""Moves passwords out of the configuration and into secrets. No text that this module produces contains one."""

import re

from sundog.clusterpro.importer.draft import STEP, TODO, Draft
from sundog.clusterpro.importer.elements import CHANGED, Element, KeyPath, Outcome
from sundog.clusterpro.importer.options import Question
from sundog.config.install import DIRECTORY
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.secret.validation import normalise

SECRETS_FOLDER = "secrets"
#: A password without the flag `encrypwd` may be encrypted too. One that looks like this is not trusted to be plain.
_CIPHER_TEXT = re.compile(r"(?:[0-9a-fA-F]{2}){8,}")


def convert_password(draft: Draft, element: Element, path: KeyPath, name: str, is_encrypted: bool) -> None:
    """Make `path` name the secret `name`, whose value comes from an option, from clp.conf or from the operator.

    CLUSTERPRO's encryption is not public, so an encrypted password is never used.
    """
    draft.set(path, f"{DIRECTORY}/{name}")
    if not draft.options.copies_passwords:
        draft.secrets[name] = None
        text = msg("the password is not copied")
        action = msg("run 'sundog secret set {name}' before you apply", name=name)
        draft.add_note(TODO, "password-needed", element, path, text, action)
        element.outcome = Outcome(CHANGED, path, text, action)
        return
    if name not in draft.secrets:
        value = draft.options.passwords.get(name)
        if value is None and not is_encrypted:
            value = _plain_text(element.exact_text)
        if value is None:
            value = draft.options.ask(Question("password", name, msg("Password for {path}", path=element.path)))
        draft.secrets[name] = value or None
        if value:
            command = f"sundog secret set {name} --file {SECRETS_FOLDER}/{name}"
            draft.add_note(
                STEP, "set-secret", element, (), msg("Store the secret {name} before you apply", name=name), command
            )
    text = msg("it is in the file {secrets_folder}/{name}, mode 0600", secrets_folder=SECRETS_FOLDER, name=name)
    action = msg("store it with 'sundog secret set', and delete the file")
    if draft.secrets[name] is None:
        text = (
            msg("the password is encrypted, and cannot be read") if element.text else msg("clp.conf gives no password")
        )
        action = msg(
            "run 'sundog secret set {name}' before you apply, or import with '--password {name}=FILE'", name=name
        )
        draft.add_note(TODO, "password-needed", element, path, text, action)
    element.outcome = Outcome(CHANGED, path, text, action)


def _plain_text(text: str) -> str | None:
    if _CIPHER_TEXT.fullmatch(text.strip()):
        return None
    try:
        return normalise((text.strip() if "\n" in text else text).encode(), msg("the password"))
    except ConfigProblem:
        return None
