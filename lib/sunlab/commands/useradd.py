"""useradd(8), usermod(8), roleadd(8) and rolemod(8): manage accounts and their profiles, authorisations and roles."""

from __future__ import annotations

import sys

from sunlab.rbac.accounts import run


def main(argv: list[str]) -> int:
    return run(sys.argv[0].rpartition("/")[2], argv)
