"""The main program of the Pacemaker agent, which systemd runs as sundog-pacemaker.service.

The exit status 96 means that its settings are wrong, or that a coordinator runs on this host.
"""

import asyncio
import os
import signal
import sys
from collections.abc import Callable

from sundog.alert.syslog import Syslog
from sundog.control.client import PACEMAKER_FILE
from sundog.daemon.tasks import sleep_aligned
from sundog.directories import RUN, make_directory, make_run_directory
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg
from sundog.monitord.alertd_supervisor import LAUNCH, AlertdSupervisor
from sundog.pacemaker.agent import PacemakerAgent
from sundog.pacemaker.changes import ClusterChanger
from sundog.pacemaker.server import AgentServer
from sundog.pacemaker.settings import SettingsReader
from sundog.pacemaker.tools import PacemakerTools
from sundog.system import spawner
from sundog.system.lock import SingleInstanceLock
from sundog.system.log import log
from sundog.system.readiness import notify_ready
from sundog.system.run import run

VAR = "/var/sundog"
RETRY = 1
MISCONFIGURED = 96


async def serve(agent: PacemakerAgent, control: str, on_ready: Callable[[], object] = notify_ready) -> None:
    """Serve the control socket until the task is cancelled. The socket opens after the first attempt to read."""
    changer = ClusterChanger(agent)
    server = AgentServer(control, agent, changer)
    agent.on_change.append(lambda: server.notify_watchers(agent.view.version))
    await agent.refresh()
    await server.open()
    on_ready()
    try:
        while True:
            async with changer.lock:
                await changer.finish_requests()
            await agent.pause()
            await agent.refresh()
    finally:
        await server.close()
        agent.journal.close()


async def _supervise_alertd(agent: PacemakerAgent, control: str) -> None:
    command = (sys.executable, "-I", LAUNCH, "-m", "sundog.pacemaker.alertd_main", VAR, PACEMAKER_FILE, control)
    supervisor = AlertdSupervisor(PACEMAKER_FILE, command)
    while True:
        if os.path.exists(control):
            supervisor.tick()
        if agent.view.error is not None:
            agent.on_change()  # A reading also goes stale while a command hangs.
        await sleep_aligned(1.0)


async def _run_agent(settings: SettingsReader) -> None:
    control = os.path.join(RUN, "control")
    agent = PacemakerAgent(PacemakerTools(run), settings, VAR)
    agent.journal.follow(Syslog().take)
    work = asyncio.gather(serve(agent, control), _supervise_alertd(agent, control))
    agent.loop.add_signal_handler(signal.SIGTERM, work.cancel)
    try:
        await work
    except asyncio.CancelledError:
        return  # systemd stops the service.


def main() -> int:
    spawner.enable()
    try:
        settings = SettingsReader(PACEMAKER_FILE)
        make_directory(VAR, 0o700)
        # A coordinator takes the same lock, because it uses the same socket and journal.
        lock = SingleInstanceLock(
            os.path.join(make_run_directory(), "lock"),
            msg("a coordinator or another Pacemaker agent runs on this host"),
            msg("see 'systemctl status sundog-coordinator sundog-pacemaker'"),
        )
        asyncio.run(_run_agent(settings))
        lock.close()
    except (SundogError, OSError) as error:
        log(str(error))
        return MISCONFIGURED if isinstance(error, ConfigProblem) else RETRY
    return 0


if __name__ == "__main__":
    sys.exit(main())
