"""reboot(8): acts as halt(8), then boots the host again."""

from sunlab.commands.halt import shut_down


def main(argv: "list[str]") -> int:
    return shut_down("reboot", "reboot", argv)
