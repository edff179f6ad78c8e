"""Docker restarts killed services, and a pipeline that was waiting still deploys."""

import os
import signal
from pathlib import Path

import pytest

from tests.image.team import Team
from tests.support.wait import wait_for

SERVERS = {"postgres", "valkey"}


def read_start_times(installation) -> dict[str, str]:
    services = installation.inspect_services()
    return {name: container["State"]["StartedAt"] for name, container in services.items()}


def wait_for_restart(installation, before: dict[str, str]) -> None:
    wait_for(lambda: not before.items() & read_start_times(installation).items(), 180, every=2)
    installation.wait_until_ready()


def kill_services(installation, names: set[str]) -> None:
    """`docker kill` would count as a manual stop, which the restart policy respects."""
    states = {name: row["State"] for name, row in installation.inspect_services().items()}
    installation.run("sudo kill -9 " + " ".join(str(states[name]["Pid"]) for name in names))
    wait_for_restart(installation, {name: states[name]["StartedAt"] for name in names})


def kill_engine(installation, pid_file: Path) -> None:
    """The new engine restarts the containers in any order, as it does after a reboot."""
    before = read_start_times(installation)
    os.kill(int(pid_file.read_text()), signal.SIGKILL)
    installation.run("timeout 180 sh -c 'sleep 1; until docker info; do sleep 1; done'")
    wait_for_restart(installation, before)


@pytest.mark.enable_socket
@pytest.mark.timeout(1800)
def test_release_continues_after_kill(reader, installation):
    team = Team(reader, installation)
    installation.run(installation.read_blocks("backup.md", "Docker Compose")[0])
    team.request("v1.0.0")
    kill_services(installation, set(installation.inspect_services()) - SERVERS)
    kill_services(installation, SERVERS)  # the others must reconnect
    team.approve("v1.0.0")
    team.check_health()

    team.request("v1.1.0")
    # Only a private engine is killed. The machine's own may run other containers.
    if pid_file := os.environ.get("ENGINE_PID_FILE"):
        kill_engine(installation, Path(pid_file))
    team.approve("v1.1.0")
    team.check_health()
