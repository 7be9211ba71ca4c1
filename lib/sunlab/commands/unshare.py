"""unshare(8). The implementation is in commands/share.py."""

from sunlab.commands.share import unshare as main  # noqa: F401
