"""Supervise the processes of `make run` with supervisord (see ADR 0002)."""

import contextlib
import os
import shlex
import subprocess
import sys
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from http.client import HTTPException
from typing import Any
from xmlrpc.client import Fault, ServerProxy

from supervisor.xmlrpc import SupervisorTransport

from devkit.launcher.errors import StartupError
from devkit.launcher.layout import ROOT, InstallationPaths
from devkit.launcher.preloader_client import build_preloaded_command
from devkit.launcher.processes import SUPERVISED_VARIABLE

_START_SECONDS = 20.0
STATE_STARTING, STATE_RUNNING, STATE_STOPPING, STATE_FATAL = 10, 20, 40, 200
"""Process state codes in the supervisord API."""
_ACTIVE_STATES = {STATE_STARTING, STATE_RUNNING, STATE_STOPPING}


@dataclass(frozen=True)
class SupervisedProgram:
    """A supervised process."""

    name: str
    command: list[str]
    stage: int
    """Programs in later stages start later and stop earlier."""
    stop_signal: str = "TERM"
    stop_seconds: int = 10
    """Shutdown timeout, after which the whole process group is killed."""
    environment: Mapping[str, str] = field(default_factory=dict)
    is_preloaded: bool = False
    """Whether the preloader runs the command, in which case ``environment`` has no effect."""

    def render_section(self, layout: InstallationPaths) -> str:
        """Return the program's configuration section, with autostart disabled."""
        environment = ",".join(f'{name}="{value}"' for name, value in self.environment.items())
        command = self.command
        if self.is_preloaded:
            command = build_preloaded_command(str(layout.preloader_socket), self.name, command)
        lines = [
            f"[program:{self.name}]",
            f"command={shlex.join(command)}",
            f"directory={ROOT}",
            f"environment={environment}",
            f"priority={self.stage}",
            "autostart=false",
            "autorestart=true",
            "startsecs=1",
            "startretries=30",
            f"stopsignal={self.stop_signal}",
            f"stopwaitsecs={self.stop_seconds}",
            "killasgroup=true",
            "redirect_stderr=true",
            f"stdout_logfile={layout.logs / self.name}.log",
            "stdout_logfile_maxbytes=5MB",
            "stdout_logfile_backups=1",
        ]
        # supervisord expands %(…)s everywhere.
        return "\n".join(line.replace("%", "%%") for line in lines) + "\n"


class Supervisor:
    """Controls a supervisord child process."""

    def __init__(self, layout: InstallationPaths, programs: list[SupervisedProgram]) -> None:
        """Write the supervisord configuration for ``programs``."""
        self.layout = layout
        self.programs = programs
        self._socket = layout.sockets / "supervisor.sock"
        self._process: subprocess.Popen[bytes] | None = None
        layout.supervisor.write_text(self._render_configuration(), encoding="utf-8")

    def _render_configuration(self) -> str:
        lines = [
            "[supervisord]",
            "nodaemon=true",
            "silent=true",
            f"logfile={self.layout.logs / 'supervisord.log'}",
            "logfile_maxbytes=1MB",
            "logfile_backups=1",
            f"pidfile={self.layout.home / 'supervisord.pid'}",
            f"childlogdir={self.layout.logs}",
            "umask=077",
        ]
        if os.geteuid() == 0:
            lines.append("user=root")  # otherwise supervisord logs a warning
        lines += [
            "[unix_http_server]",
            f"file={self._socket}",
            "chmod=0700",
            "[rpcinterface:supervisor]",
            "supervisor.rpcinterface_factory=supervisor.rpcinterface:make_main_rpcinterface",
        ]
        head = "\n".join(line.replace("%", "%%") for line in lines)
        sections = [program.render_section(self.layout) for program in self.programs]
        return "\n".join([head, *sections])

    def start(self, environment: Mapping[str, str]) -> None:
        """Start supervisord. Its children inherit ``environment``.

        Raises:
            StartupError: supervisord did not respond.
        """
        self._socket.unlink(missing_ok=True)
        command = [sys.executable, "-m", "supervisor.supervisord"]
        command += ["--configuration", str(self.layout.supervisor)]
        self._process = subprocess.Popen(
            command,
            env={**environment, SUPERVISED_VARIABLE: str(self.layout.home)},
            cwd=ROOT,
            stdin=subprocess.DEVNULL,
            # Use a new session so that only the launcher receives Ctrl-C and controls the shutdown.
            start_new_session=True,
        )
        deadline = time.monotonic() + _START_SECONDS
        while not self._is_responding():
            if time.monotonic() > deadline or not self.is_alive:
                raise StartupError(
                    f"The supervisor did not start. See {self.layout.logs / 'supervisord.log'}."
                )
            time.sleep(0.05)

    @property
    def is_alive(self) -> bool:
        """Whether supervisord is running."""
        return self._process is not None and self._process.poll() is None

    def _rpc(self) -> Any:
        transport = SupervisorTransport(None, None, f"unix://{self._socket}")
        return ServerProxy("http://127.0.0.1", transport=transport).supervisor

    def _is_responding(self) -> bool:
        try:
            self._rpc().getState()
        except OSError:
            return False
        return True

    def launch(self, *names: str) -> None:
        """Start the named programs without waiting for them."""
        rpc = self._rpc()
        for name in names:
            try:
                rpc.startProcess(name, False)  # noqa: FBT003 -- XML-RPC has no keyword arguments
            except Fault as fault:
                raise StartupError(f"{name} could not be started: {fault.faultString}") from fault

    def pids(self) -> dict[str, int]:
        """Return PIDs by program name, with 0 for failed programs. Empty if supervisord has exited."""
        try:
            programs = self._rpc().getAllProcessInfo()
        except OSError, HTTPException:  # supervisord exited before or during the response
            return {}
        return {
            info["name"]: info["pid"]
            for info in programs
            if info["state"] in {STATE_RUNNING, STATE_FATAL}
        }

    def get_pid(self, name: str) -> int:
        """Return the PID of a starting or running program, or 0."""
        return int(self._rpc().getProcessInfo(name)["pid"])

    def stop(self) -> None:
        """Stop the programs in reverse stage order, and then supervisord."""
        if self._process is None:
            return
        for number in sorted({program.stage for program in self.programs}, reverse=True):
            stage = [program for program in self.programs if program.stage == number]
            with contextlib.suppress(OSError, Fault):
                self._stop_together(stage)
        self._process.terminate()
        try:
            self._process.wait(timeout=_START_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()

    def _stop_together(self, programs: list[SupervisedProgram]) -> None:
        rpc = self._rpc()
        for program in programs:
            with contextlib.suppress(Fault):  # the program is not running
                rpc.stopProcess(program.name, False)  # noqa: FBT003 -- XML-RPC has no keyword arguments
        names = {program.name for program in programs}
        deadline = time.monotonic() + max(program.stop_seconds for program in programs) + 5
        while time.monotonic() < deadline:
            states = {info["name"]: info["state"] for info in rpc.getAllProcessInfo()}
            if not any(states[name] in _ACTIVE_STATES for name in names):
                return
            # Polling also wakes supervisord, which otherwise reaps children only once a second.
            time.sleep(0.05)
