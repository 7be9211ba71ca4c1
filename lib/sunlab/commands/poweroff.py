"""poweroff(8): acts as halt(8), then switches the power off."""

from sunlab.commands.halt import shut_down


def main(argv: "list[str]") -> int:
    return shut_down("poweroff", "power off", argv)
