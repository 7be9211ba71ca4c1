"""The value types of the resource type zfs-replica. Its SMF methods import this module, so it must stay small."""

from sundog.config.fields import LETTERS, Duration, Field, Name, Size, strangers
from sundog.messages import msg

#: ZFS allows 255 characters. The rest is for descendants, and for the names of snapshots and kept datasets.
MAX_DATASET_LENGTH = 150


def set_aside_command(dataset: str) -> str:
    """Return the command that frees a dataset's name and mount points. A rename alone keeps explicit mount points."""
    return f"zfs rename {dataset} {dataset}-old && zfs inherit -r mountpoint {dataset}-old"


class ReplicatedDataset(Field):
    """The top of a replicated dataset tree. Each node of the group has a pool of its own under the same name."""

    kind = msg("a dataset that can be replicated")
    example = "tank/shop"
    exclusive = "dataset"

    @classmethod
    def objection(cls, text: str) -> str:
        parts = text.split("/")
        if text.startswith("/"):
            return msg("it is a path, and 'zfs list PATH' shows the name of its dataset")
        if not all(parts) or parts[0][0] not in LETTERS or {".", ".."} & set(parts):
            return msg("it is not POOL/NAME")
        if parts[0] == "rpool":
            return msg("the host mounts its root pool at boot, so the dataset must be on another pool")
        if any(part.endswith(".sundog") for part in parts):
            return msg("names that end with '.sundog' are those of Sundog's own datasets")
        if len(text) > MAX_DATASET_LENGTH:
            return msg("it is longer than {max_dataset_length} characters", max_dataset_length=MAX_DATASET_LENGTH)
        return strangers(text, "/_-.:") or (
            msg("it is a pool's root dataset, which cannot be renamed or received; use a dataset below it")
            if len(parts) == 1
            else ""
        )

    @property
    def pool(self) -> str:
        return self.partition("/")[0]

    def contains(self, name: str) -> bool:
        """Return whether `name` is this dataset or one of its descendants."""
        return f"{name}/".startswith(f"{self}/")


class RoundInterval(Duration):
    kind = msg("an interval between rounds")
    example = msg("1s or 5m; from 200ms to 1d")
    least_s = 0.2
    most_s = 86400


class MaxLoss(Duration):
    """The bound on lost writes. Unlike other durations, it may be zero."""

    kind = msg("a loss limit")
    example = msg("10s or 5m; at most 7d, or 0s if only an operator may accept a loss")
    most_s = 7 * 86400
    may_be_zero = True


class ReplicationLink(Name):
    kind = msg("the name of a link or network")
    example = "private"


class TransferLimit(Size):
    kind = msg("a number of bytes a second")
    example = msg("500K or 200M")

    @classmethod
    def objection(cls, text: str) -> str:
        return super().objection(text) or (msg("it is less than 1K") if cls(text).bytes < 1024 else "")
