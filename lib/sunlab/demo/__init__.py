"""The demo: a cluster runs a web shop and fails over when a node loses power."""

import argparse

SUMMARY = "run a cluster on this machine and measure a failover"


def build_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="bin/demo", description=SUMMARY, epilog="example: bin/demo --json out.json")
    add_options(parser)
    return parser


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--replicated",
        action="store_true",
        help="use two nodes with local disks and a witness, and count the writes that the failover loses",
    )
    parser.add_argument("--json", metavar="FILE", help="write the measurements as JSON")
    parser.add_argument(
        "--console",
        action="store_true",
        help="leave the lab running, with its web console on this machine's loopback address",
    )
    parser.add_argument(
        "--keep", action="store_true", help="leave the lab running if the demo succeeds (see: sunlab status demo)"
    )
