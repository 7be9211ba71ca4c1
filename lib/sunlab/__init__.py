"""The lab: Solaris-like hosts on one Linux machine."""
