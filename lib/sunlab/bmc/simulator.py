"""The configuration of ipmi_sim: its LAN interface (ipmi_lan(5)) and the simulated controller (ipmi_sim_cmd(5))."""

from collections.abc import Sequence
from pathlib import Path

from sunlab.spec import BmcSpec, NodeSpec

#: The loopback port of the serial line between the controller and its board, as QEMU's ipmi-bmc-extern uses it.
BOARD_PORT = 9002

# Sensor 0 is the watchdog sensor (IPMI 2.0, table 42-3, type 23h), so an expired countdown appears in the event log.
CONTROLLER = """mc_setbmc 0x20
mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02
sel_enable 0x20 1000 0x0a
sensor_add 0x20 0 0 35 0x6f event-only
sensor_set_event_support 0x20 0 0 enable scanning per-state \\
    000000000001111 000000000000000 000000000001111 000000000000000
mc_enable 0x20
"""


def lan_configuration(node: NodeSpec, bmc: BmcSpec, control: Path) -> str:
    """Return lan.conf: UDP port 623, RMCP+ (which requires a GUID), one administrator, and the chassis program
    `control`.
    """
    levels = "".join(f"  allowed_auths_{level} md5\n" for level in ("user", "operator", "admin"))
    return (
        f'name "{node.name}"\nset_working_mc 0x20\n'
        f"startlan 1\n  addr 0.0.0.0 623\n  priv_limit admin\n{levels}  guid {node.hostid:032x}\nendlan\n"
        f'chassis_control "{control}"\n'
        f"serial 15 127.0.0.1 {BOARD_PORT} codec VM\n"
        f'user 2 true "{bmc.user}" "{bmc.password}" admin 10 md5\n'
    )


def chassis_script(socket: Path) -> str:
    """Return ipmi_sim's chassis program, a script that passes its arguments to the board.

    The arguments are `get power`, `set power 0|1`, `set reset 1` or `set shutdown 1`.
    """
    return (
        "#!/bin/sh\n"
        f'answer=$(echo "$*" | socat -t 30 - UNIX-CONNECT:{socket}) || exit 1\n'
        'case $answer in error*) echo "$answer"; exit 1 ;; esac\n'
        'echo "$answer"\n'
    )


def prepare(directory: Path, node: NodeSpec, bmc: BmcSpec) -> Sequence[str]:
    """Write ipmi_sim's files into `directory`. Return the command that runs ipmi_sim."""
    program = directory / "chassis_control"
    settings = directory / "lan.conf"
    commands = directory / "controller.emu"
    program.write_text(chassis_script(directory / "board"), encoding="utf-8")
    program.chmod(0o755)
    settings.touch(0o600)
    settings.write_text(lan_configuration(node, bmc, program), encoding="utf-8")
    commands.write_text(CONTROLLER, encoding="utf-8")
    (directory / "state").mkdir(exist_ok=True)
    return ["ipmi_sim", "-c", str(settings), "-f", str(commands), "-s", str(directory / "state"), "-n"]
