"""unshare(8): see sunlab.commands.share."""

from sunlab.commands.share import unshare as main  # noqa: F401
