"""The demonstration: a shop on three hosts loses one of them, and its customers hardly notice."""

import argparse

TEXT = "a three-host cluster fails over before your eyes, on this machine"


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--json", metavar="FILE", help="write what was measured as data")
    parser.add_argument(
        "--console",
        action="store_true",
        help="leave the lab running with its web console open on this machine's loopback address",
    )
    parser.add_argument("--keep", action="store_true", help="leave the lab running (see: sunlab status demo)")
