"""The lab: Solaris-like hosts on one Linux machine."""

from sunlab import aliases

aliases.install()
