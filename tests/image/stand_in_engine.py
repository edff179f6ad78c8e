"""The `docker compose` commands of the manual, for a machine without a Docker engine.

The real Compose resolves the file. Each service then runs under bubblewrap from the image's file system:
as PID 1 and its own user, without capabilities, with a read-only root and only its own variables, secrets
and volumes. All share the caller's network, so service names resolve to loopback.
"""

import argparse
import json
import os
import shutil
import socket
import subprocess
import sys
import sysconfig
from contextlib import suppress
from pathlib import Path

import psutil

from devkit.launcher.binaries import find_postgres_binary, find_valkey_binary
from tests.support.programs import find_program
from tests.support.wait import wait_for

STORAGE = Path(os.environ["IMAGE_STORAGE"])
STATE = Path.cwd().parent / "engine"
PACKAGES = Path(sysconfig.get_path("purelib"))
"""Its embedded PostgreSQL and Valkey stand in for their images."""
USER = "10001"
POSTGRES_ENTRYPOINT = """
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  initdb --username "$POSTGRES_USER" --pwfile "$POSTGRES_PASSWORD_FILE" $POSTGRES_INITDB_ARGS \
    --auth-local trust --auth-host scram-sha-256
  pg_ctl --wait --options "-c listen_addresses= -k /tmp" start
  for script in /docker-entrypoint-initdb.d/*.sh; do PGHOST=/tmp "$script"; done
  pg_ctl --wait stop
fi
exec postgres -k /tmp
"""
"""What the entry point of the postgres image does: docker-entrypoint.sh in docker-library/postgres."""


class Service:
    def __init__(self, name: str, project: dict) -> None:
        self.name, self.project, self.spec = name, project, project["services"][name]
        target = "mlflow" if "mlflow" in self.spec["image"] else "gatehouse"
        self.root = (STORAGE / f"{target}.root").resolve()
        self.image = json.loads((STORAGE / f"{target}.json").read_text())["Docker"]["config"]
        self.uid = self.spec.get("user", USER).partition(":")[0]
        self.log, self.pid_file = STATE / f"{name}.log", STATE / f"{name}.pid"

    @property
    def process(self) -> psutil.Process | None:
        """The container's first process, while it runs."""
        with suppress(OSError, psutil.Error, IndexError):
            return psutil.Process(int(self.pid_file.read_text())).children()[0]
        return None

    def _as_user(self, command: list[str]) -> list[str]:
        variables = dict(pair.split("=", 1) for pair in self.image["Env"])
        if self.name in {"postgres", "valkey"}:
            programs = (find_postgres_binary("postgres"), find_valkey_binary())
            paths = [f"/mnt/{program.parent.relative_to(PACKAGES)}" for program in programs]
            variables = {"PATH": ":".join([*paths, "/usr/bin", "/bin"])}
        variables |= {"HOME": "/nonexistent", "HOSTNAME": self.name}
        variables |= self.spec.get("environment", {})
        return [
            "/usr/bin/setpriv", f"--reuid={self.uid}", f"--regid={self.uid}", "--clear-groups",
            "--no-new-privs", "--bounding-set=-all", "/usr/bin/env", "-i",
            f"--chdir={self.image['WorkingDir'] or '/'}",
            *(f"{name}={value}" for name, value in variables.items()), *command,
        ]  # fmt: skip

    def _get_volume(self, name: str, target: str) -> Path:
        """Like Docker, give a new volume the owner of the image's directory."""
        path, original = STATE / "volumes" / name, self.root / target.lstrip("/")
        if not path.exists():
            path.mkdir(parents=True)
            owner = int(self.uid) if self.name in {"postgres", "valkey"} else original.stat().st_uid
            os.chown(path, owner, owner)
        return path

    def _list_mounts(self, extra: list[str]):
        hosts = STATE / "hosts"
        hosts.write_text(f"127.0.0.1 localhost {' '.join(self.project['services'])}\n")
        yield "--ro-bind", hosts, "/etc/hosts"
        if self.name in {"postgres", "valkey"}:
            yield "--ro-bind", PACKAGES, "/mnt"
        for secret in self.spec.get("secrets", ()):
            yield "--ro-bind", self.project["secrets"][secret["source"]]["file"], secret["target"]
        for volume in self.spec.get("volumes", ()):
            source, target = volume["source"], volume["target"]
            if volume["type"] == "volume":
                source = self._get_volume(source, target)
            yield "--ro-bind" if volume.get("read_only") else "--bind", source, target
        for source, target, *options in (volume.split(":") for volume in extra):
            yield "--ro-bind" if options == ["ro"] else "--bind", source, target

    def build_command(self, command=(), volumes=()) -> list[str]:
        command = command or self.spec.get("command") or self.image["Cmd"]
        if self.name == "postgres":
            command = ["sh", "-ec", POSTGRES_ENTRYPOINT]
        arguments = [
            "bwrap",
            "--unshare-pid",
            "--as-pid-1",
            "--unshare-uts",
            "--hostname",
            self.name,
        ]
        arguments += ["--bind", self.root, "/", "--proc", "/proc", "--dev", "/dev"]
        for directory in ("/tmp", "/dev/shm"):  # noqa: S108 -- in the container
            arguments += ["--perms", "1777", "--tmpfs", directory]
        for option, source, target in self._list_mounts(list(volumes)):
            arguments += ["--dir", Path(target).parent, option, source, target]
        arguments += ["--remount-ro", "/"]
        return [
            *map(str, arguments),
            *self._as_user([*(self.spec.get("entrypoint") or ()), *command]),
        ]

    def start_dependencies(self) -> None:
        for name, dependency in self.spec.get("depends_on", {}).items():
            other = Service(name, self.project)
            if dependency["condition"] == "service_completed_successfully":
                other.complete()
            else:
                other.start()
                wait_for(other.is_healthy, 180, every=0.5)

    def complete(self) -> None:
        if not self.spec.get("has_completed"):
            self.start_dependencies()
            subprocess.run(self.build_command(), stdin=subprocess.DEVNULL, check=True)
            self.spec["has_completed"] = True

    def start(self) -> None:
        """Start the service, or start it again if its definition has changed."""
        definition = STATE / f"{self.name}.json"
        if self.process and json.loads(definition.read_text()) == self.spec:
            return
        self.stop()
        self.start_dependencies()
        definition.write_text(json.dumps(self.spec))
        with self.log.open("wb") as log:
            process = subprocess.Popen(
                self.build_command(), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True,
            )  # fmt: skip
        self.pid_file.write_text(str(process.pid))
        wait_for(lambda: self.process and self.process.uids().real != 0, 30)

    def stop(self) -> None:
        if process := self.process:
            process.send_signal(2 if self.name == "postgres" else 15)  # the images' STOPSIGNAL
            _, alive = psutil.wait_procs([process], timeout=60)
            assert not alive, f"{self.name} ignores its stop signal"

    def execute(self, command: list[str], **options) -> int:
        assert self.process, f"{self.name} is not running:\n{self.log.read_text()[-3000:]}"
        enter = ["nsenter", f"--target={self.process.pid}", "--mount", "--pid", "--uts", "--root"]
        return subprocess.run([*enter, *self._as_user(command)], check=False, **options).returncode

    def is_healthy(self) -> bool:
        if self.name == "valkey":  # the stand-in has no valkey-cli
            with socket.socket() as connection:
                return connection.connect_ex(("127.0.0.1", 6379)) == 0
        kind, *command = self.spec["healthcheck"]["test"]
        command = ["sh", "-c", *command] if kind == "CMD-SHELL" else command
        return self.execute(command, stdin=subprocess.DEVNULL, capture_output=True) == 0


def load_project() -> dict:
    command = [find_program("docker-compose"), "--profile=tools", "config", "--format=json"]
    resolved = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
    return json.loads(resolved.replace("$$", "$"))


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="docker")
    parser.add_argument("program", choices=["compose"])
    actions = parser.add_subparsers(dest="action", required=True)
    for action in ("build", "up", "stop", "down", "exec", "run", "logs"):
        subparser = actions.add_parser(action)
        for flag in ("--build", "--detach", "--rm", "-T", "--volumes", "--no-log-prefix"):
            subparser.add_argument(flag, action="store_true")
        subparser.add_argument("-v", action="append", default=[])
        subparser.add_argument("service", nargs="?")
        subparser.add_argument("command", nargs=argparse.REMAINDER)
    return parser.parse_args()


def start_all(services: dict[str, Service]) -> None:
    for service in services.values():
        if service.spec.get("restart") != "no":
            service.start()


def stop_all(services: dict[str, Service], *, removes_volumes: bool) -> None:
    for name in sorted(services, key=lambda name: name in {"postgres", "valkey"}):
        services[name].stop()
    if removes_volumes:
        shutil.rmtree(STATE)


def main() -> int:
    os.umask(0o022)  # the engine's, not the caller's
    STATE.mkdir(exist_ok=True)
    arguments, project = parse_arguments(), load_project()
    services = {name: Service(name, project) for name in project["services"]}
    match arguments.action:
        case "up":
            start_all(services)
        case "stop" | "down":
            stop_all(services, removes_volumes=arguments.volumes)
        case "exec":
            return services[arguments.service].execute(arguments.command)
        case "run":
            services[arguments.service].start_dependencies()
            command = services[arguments.service].build_command(arguments.command, arguments.v)
            return subprocess.run(command, check=False).returncode
        case "logs":
            logs = sorted(STATE.glob(f"{arguments.service or '*'}.log"))
            sys.stdout.write("".join(log.read_text() for log in logs))
    return 0


if __name__ == "__main__":
    sys.exit(main())
