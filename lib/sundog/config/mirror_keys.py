"""The key `lost_half` of a zpool resource: what happens if a half of a mirror vanishes together with the owner."""

from sundog.config.fields import Word
from sundog.config.schema_shapes import Key, Scalar
from sundog.messages import msg


class LostHalf(Word):
    kind = msg("wait or accept")
    example = msg("wait or accept")
    allowed = ("wait", "accept")


LOST_HALF = Key(
    Scalar(LostHalf),
    False,
    msg(
        "if a half of a mirror vanishes together with the owner: `wait` for that half or an operator, or `accept` "
        "the loss of the last writes"
    ),
    msg("as `wait`, and a pool with a mirror is `degraded`"),
)
