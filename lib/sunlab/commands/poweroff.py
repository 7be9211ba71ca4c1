"""poweroff(8): acts as halt(8), then switches the power off."""

from sunlab.commands.halt import end


def main(argv: "list[str]") -> int:
    return end("poweroff", "power off", argv)
