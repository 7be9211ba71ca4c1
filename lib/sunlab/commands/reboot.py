"""reboot(8): acts as halt(8), then boots the host again."""

from sunlab.commands.halt import end


def main(argv: "list[str]") -> int:
    return end("reboot", "reboot", argv)
