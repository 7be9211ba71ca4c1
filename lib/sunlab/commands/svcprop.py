"""svcprop(1): sends the request to svc.startd."""

from sunlab.smf.client import ask


def main(argv: list[str]) -> int:
    return ask("svcprop", argv)
