"""The contents of a backup, and their JSON form inside the encrypted envelope."""

import base64
import json
from collections.abc import Mapping
from dataclasses import asdict, field
from typing import Any

from sundog import message_codec
from sundog.backup.envelope import BadBackup
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.records import dataclass
from sundog.secret.store import SecretUpdate, parse_updates

#: The kinds of host files.
KEY = "key"
CREDENTIAL = "credential"
SCRIPT = "script"
CONSOLE = "console"
CONSOLE_RECORDS = "console-records"  # the tokens and clusters that users have added


@dataclass(frozen=True)
class HostFile:
    path: str
    kind: str
    mode: int
    owner: str
    group: str
    data: bytes = field(repr=False)


@dataclass(frozen=True)
class UserRights:
    """The Sundog authorisations and profiles that are assigned directly to a user."""

    user: str
    authorisations: tuple[str, ...]
    profiles: tuple[str, ...]


@dataclass(frozen=True)
class BackupContents:
    """The contents of a backup.

    `source` and `files` are the configuration. `pools` maps each pool to its GUID, or to "" if that is unknown.
    `omitted` maps each item that was not included to the reason.
    """

    cluster: str
    host: str
    time: str
    author: str
    release: str
    source: str = field(repr=False)
    files: Mapping[str, str] = field(repr=False)
    host_files: tuple[HostFile, ...]
    secrets: Mapping[str, SecretUpdate]
    rights: tuple[UserRights, ...]
    pools: Mapping[str, str]
    omitted: Mapping[str, str]

    def paths(self, *kinds: str) -> list[str]:
        return [file.path for file in self.host_files if file.kind in kinds]

    def summary(self) -> dict[str, Any]:
        """Return a summary that is safe to show: it has names, but no file contents or secrets."""
        return {
            "cluster": self.cluster,
            "host": self.host,
            "time": self.time,
            "by": self.author,
            "release": self.release,
            "contents": {
                "configuration": ["cluster.yaml", *self.files],
                "key": self.paths(KEY),
                "credentials": self.paths(CREDENTIAL),
                "secrets": [name for name, update in self.secrets.items() if update.value is not None],
                "scripts": self.paths(SCRIPT),
                "console": self.paths(CONSOLE, CONSOLE_RECORDS),
                "rights": [entry.user for entry in self.rights],
                "pools": list(self.pools),
            },
            "omitted": dict(self.omitted),
        }


def to_json(contents: BackupContents) -> str:
    plain = asdict(contents)
    plain[message_codec.KEY] = [
        message_codec.describe(text) for text in message_codec.find_messages(list(contents.omitted.items()))
    ]
    return json.dumps(plain, default=lambda data: base64.b64encode(data).decode())


def from_json(text: str, path: str) -> BackupContents:
    """Parse the contents, and ignore fields that a later release has added. Raises BadBackup."""
    try:
        plain = json.loads(text)
        return BackupContents(
            cluster=_text(plain["cluster"]),
            host=_text(plain["host"]),
            time=_text(plain["time"]),
            author=_text(plain["author"]),
            release=_text(plain["release"]),
            source=_text(plain["source"]),
            files=_texts(plain["files"]),
            # Backups of 0.7.0 and earlier keep the console's records apart.
            host_files=tuple(map(_host_file, [*plain["host_files"], *plain.get("console_state", ())])),
            secrets=parse_updates(plain["secrets"]),
            rights=tuple(map(_rights, plain["rights"])),
            pools=_texts(plain["pools"]),
            omitted=_restore_omitted(plain),
        )
    except (ValueError, KeyError, TypeError, AttributeError, RecursionError, SundogError):
        raise BadBackup(
            msg("{path} has malformed contents", path=path), msg("use a backup that 'sundog backup' has written")
        ) from None


def _text(value: Any) -> str:
    """Return a validated string. Raises TypeError for another type, and ValueError for a lone surrogate."""
    return str.encode(value).decode()


def _texts(value: Any) -> dict[str, str]:
    return {_text(key): _text(text) for key, text in value.items()}


def _restore_omitted(plain: Mapping[str, Any]) -> dict[str, str]:
    """Return what was omitted. Its keys can be messages too, but the codec restores only values."""
    pairs = [list(pair) for pair in _texts(plain["omitted"]).items()]
    return dict(message_codec.restore({"pairs": pairs, message_codec.KEY: plain.get(message_codec.KEY)})["pairs"])


def _host_file(plain: Any) -> HostFile:
    return HostFile(
        _text(plain["path"]),
        _text(plain["kind"]),
        plain["mode"] & 0o777,
        _text(plain["owner"]),
        _text(plain["group"]),
        base64.b64decode(plain["data"], validate=True),
    )


def _rights(plain: Any) -> UserRights:
    return UserRights(
        _text(plain["user"]), tuple(map(_text, plain["authorisations"])), tuple(map(_text, plain["profiles"]))
    )
