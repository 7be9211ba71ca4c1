"""svcprop(1): sends the request to svc.startd."""

from sunlab.smf.client import forward_command


def main(argv: list[str]) -> int:
    return forward_command("svcprop", argv)
