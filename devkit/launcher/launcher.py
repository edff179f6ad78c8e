"""Implement `make run`: start all processes, keep them running and shut them down in order."""

import os
import shutil
import signal
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import FrameType

import psycopg

from audit.sequencer.batch import SequencerHalted
from audit.sequencer.start_checks import halt_if_behind
from devkit.launcher import ports, preparation, processes, programs, readiness
from devkit.launcher.banner import print_banner
from devkit.launcher.demo_models import DemoModelSetup
from devkit.launcher.demo_monitors import DemoMonitorSetup
from devkit.launcher.environment import DATABASE_NAME, Installation, embedded_postgres
from devkit.launcher.errors import StartupError
from devkit.launcher.instance import lock_installation, stop_launcher
from devkit.launcher.layout import InstallationPaths, format_command
from devkit.launcher.logs import LogFollower
from devkit.launcher.postgres import PostgresServer
from devkit.launcher.progress import print_status, report_progress
from devkit.launcher.supervision import Supervisor

_WATCH_SECONDS = 5.0


class StopRequested(BaseException):
    """The launcher received SIGINT, SIGTERM or SIGHUP."""


def _raise_stopped(number: int, _frame: FrameType | None) -> None:
    # A second signal must not interrupt the shutdown.
    for stop_signal in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(stop_signal, signal.SIG_IGN)
    raise StopRequested(signal.Signals(number).name)


def run(
    layout: InstallationPaths, port: int, *, demo: bool | None = None, company: bool = False
) -> None:
    """Run Gatehouse until it is stopped.

    ``demo`` controls whether a new database gets demo data. By default, only the embedded database
    does. With ``company``, the demo has 42 projects.

    Raises:
        StartupError: Gatehouse cannot start.
    """
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, _raise_stopped)
    layout.create()
    try:
        with lock_installation(layout, port):
            _stop_leftovers(layout)
            _require_free_port(port)
            Launcher(layout, port, demo=demo, company=company).run()
    except StopRequested:
        print_status("stopped.")


def stop(layout: InstallationPaths) -> bool:
    """Stop the launcher, or the processes that a killed one left. Return whether anything ran."""
    return stop_launcher(layout) or _stop_leftovers(layout)


def reset(layout: InstallationPaths) -> None:
    """Stop Gatehouse and delete its data, secrets and logs.

    Raises:
        StartupError: GATEHOUSE_HOME names a directory with other content.
    """
    is_installation = layout == InstallationPaths() or layout.valkey.is_dir()
    if not is_installation and any(layout.home.glob("*")):
        raise StartupError(f"{layout.home} is not a Gatehouse data directory. Nothing was deleted.")
    stop_launcher(layout)
    postgres = embedded_postgres(layout)
    processes.terminate_all(processes.find_leftovers(layout, postgres))
    shutil.rmtree(postgres.data, ignore_errors=True)
    shutil.rmtree(postgres.sockets, ignore_errors=True)
    for path in layout.home.glob("*"):
        if path.name != "install.lock":  # used by requirements/install.py
            shutil.rmtree(path) if path.is_dir() else path.unlink()


def _stop_leftovers(layout: InstallationPaths) -> bool:
    """Terminate the processes left behind by a killed run, and return whether there were any."""
    leftovers = processes.find_leftovers(layout, embedded_postgres(layout))
    if leftovers:
        print_status(
            f"an earlier run was killed; stopping its {len(leftovers)} leftover processes …"
        )
        processes.terminate_all(leftovers)
    return bool(leftovers)


def _require_free_port(port: int) -> None:
    if ports.is_free(port):
        return
    process = ports.find_listening_process(port)
    owner = f" by {process.name()} (pid {process.pid})" if process else ""
    raise StartupError(
        f"Port {port} is in use{owner}. Choose another port:  "
        f"{format_command('run', port=ports.next_free_port(port))}"
    )


class Launcher:
    """Starts, monitors and stops the processes of one run."""

    def __init__(
        self, layout: InstallationPaths, port: int, *, demo: bool | None, company: bool
    ) -> None:
        """Choose secrets, ports and URLs, and save them for `manage.py`."""
        self.layout = layout
        self.installation = Installation(layout, os.environ, port)
        self.installation.write()
        self.demo = company or (self.installation.postgres is not None if demo is None else demo)
        self.company = company
        self.environment = {
            **os.environ,
            **self.installation.variables,
            "DJANGO_SETTINGS_MODULE": "devkit.settings",
            "PYTHONUNBUFFERED": "1",
            "WEB_THREADS": programs.WEB_THREADS,
            preparation.PRELOADER_VARIABLE: str(layout.preloader_socket),
            # Keep the URL and sign-in details visible. For more output, use `make run
            # LOG_LEVEL=INFO`.
            "LOG_LEVEL": os.environ.get("LOG_LEVEL", "WARNING"),
        }
        self.services = programs.get_service_programs(self.installation)
        self.portal = programs.get_application_programs(self.installation)
        self.supervisor = Supervisor(layout, [*self.services, *self.portal])

    def run(self) -> None:
        """Start and monitor the processes, and always shut them down in order."""
        started_at = time.monotonic()
        # Third-party servers are verbose, so their output goes only to their log files.
        third_party = {"mlflow", "prometheus", "alertmanager"}
        names = [program.name for program in self.portal if program.name not in third_party]
        follower = LogFollower(self.layout.logs, names)
        follower.start()
        try:
            with report_progress():
                self._start()
            print_banner(self.installation, self.environment, time.monotonic() - started_at)
            self._watch()
        finally:
            print_status("stopping …")
            self.supervisor.stop()
            processes.terminate_all(
                processes.find_leftovers(self.layout, self.installation.postgres)
            )
            follower.stop()

    def _start(self) -> None:
        self._start_services()
        self._migrate()
        self._recover_log()
        readiness.wait_for_preloader(self.supervisor)
        with ThreadPoolExecutor() as pool:
            static = pool.submit(self._collect_static)
            if self.layout.demo_pending.exists() or self._should_load_external_demo():
                self._load_demo()
            elif self.company:
                print_status(
                    "the company is loaded only into a new database. To delete the current data:  "
                    f"{format_command('reset')}"
                )
            static.result()
        print_status("starting the web server, the worker and the scheduler …")
        self._launch(programs.STAGE_APPLICATION)
        with ThreadPoolExecutor() as pool:
            if self.layout.demo_loaded.exists():
                pool.submit(preparation.get_demo_token, self.layout, self.environment)
            readiness.wait_until_ready(self.installation)
        self._launch(programs.STAGE_BACKGROUND)
        if self.installation.mlflow and self.layout.demo_loaded.exists():
            models = DemoModelSetup(
                self.installation.mlflow, self.layout, self.environment, print_status
            )
            threading.Thread(target=models.run, daemon=True).start()
        self._launch_monitors()

    def _launch_monitors(self) -> None:
        """Start Prometheus for the demo in the background, if it is installed."""
        if self.installation.monitors and self.layout.demo_loaded.exists():
            monitors = DemoMonitorSetup(
                self.installation.monitors,
                f"http://127.0.0.1:{self.installation.port}",
                self.installation.variables["SANDBOX_CLUSTER_URL"],
                self.environment,
                lambda: self._launch(programs.STAGE_DEMO),
                print_status,
            )
            threading.Thread(target=monitors.run, daemon=True).start()

    def _launch(self, stage: int) -> None:
        all_programs = (*self.services, *self.portal)
        self.supervisor.launch(
            *[program.name for program in all_programs if program.stage == stage]
        )

    def _should_load_external_demo(self) -> bool:
        """Return whether to load the demo into an external database: only on request, and only once."""
        is_embedded = self.installation.postgres is not None
        return not is_embedded and self.demo and not self.layout.demo_loaded.exists()

    def _start_services(self) -> None:
        print_status("starting PostgreSQL, Valkey and the sandbox cluster …")
        postgres, valkey = self.installation.postgres, self.installation.valkey
        self.supervisor.start(self.environment)
        self.supervisor.launch("preloader")  # it takes longest
        if postgres:
            postgres.initialize()
        if valkey:
            valkey.configure()
        self._launch(programs.STAGE_DATABASES)
        if postgres:
            postgres.wait_until_ready()
            self._prepare_database(postgres)
        self.supervisor.launch("cluster")
        if valkey:
            valkey.wait_until_ready()

    def _prepare_database(self, postgres: PostgresServer) -> None:
        if self.layout.demo_pending.exists():
            print_status("the demo was only partially loaded; recreating the database …")
            postgres.drop(DATABASE_NAME)
        if postgres.prepare(DATABASE_NAME):
            self.installation.reset_state()
            if self.demo:
                self.layout.demo_pending.touch()

    def _run_once(self, stamp: Path, digest: str, message: str, work: Callable[[], None]) -> None:
        def announce_and_run() -> None:
            print_status(message)
            work()

        preparation.run_once(stamp, digest, announce_and_run)

    def _migrate(self) -> None:
        # An external database may have changed since the last run, so always migrate it.
        database_id = DATABASE_NAME if self.installation.postgres else f"seen at {time.time()}"
        self._run_once(
            self.layout.migrated,
            preparation.compute_digest(preparation.list_schema_files(), database_id),
            "applying database migrations …",
            lambda: preparation.run_management_command(
                self.environment,
                "migrate",
                "--no-input",
                "--skip-checks",
                "--verbosity",
                "0",
                role="owner",
            ),
        )

    def _recover_log(self) -> None:
        """After a database restore, reimport the lost audit events or, failing that, start a new log."""
        log_root = Path(self.environment["LOG_ROOT"])
        url = self.installation.read_variable("DATABASE_SEQUENCER_URL")
        with psycopg.connect(url) as connection:
            query = "SELECT reason FROM audit_halt WHERE said_by = 'restore'"
            if unfinished := connection.execute(query).fetchone():
                raise StartupError(unfinished[0])
            try:
                halt_if_behind(connection, log_root)
            except SequencerHalted:
                print_status("the database was restored from a backup; recovering its audit log …")
            else:
                return
        try:
            preparation.run_management_command(
                self.environment, "recover_log", "--reimport", role="owner"
            )
        except StartupError:
            preparation.run_management_command(
                self.environment, "recover_log", "--open-new", role="owner"
            )

    def _collect_static(self) -> None:
        self._run_once(
            self.layout.static_collected,
            preparation.compute_digest(preparation.list_static_files()),
            "collecting static files …",
            lambda: preparation.run_management_command(
                self.environment, "collectstatic", "--no-input", "--clear", "--verbosity", "0"
            ),
        )

    def _load_demo(self) -> None:
        if preparation.has_command("load_demo"):
            print_status("loading the demo …")
            readiness.wait_for_cluster(self.installation)
            preparation.load_demo(self.layout, self.environment, company=self.company)
        self.layout.demo_pending.unlink(missing_ok=True)

    def _watch(self) -> None:
        """Report restarted processes, and restart the supervisor if it exits."""
        previous_pids = self.supervisor.pids()
        while True:
            time.sleep(_WATCH_SECONDS)
            if not self.supervisor.is_alive:
                self._restart_supervisor()
                previous_pids = {}
            current_pids = self.supervisor.pids()
            for name, pid in current_pids.items():
                if previous_pids.get(name, pid) != pid:
                    self._report_restart(name, pid)
            previous_pids |= current_pids

    def _report_restart(self, name: str, pid: int) -> None:
        if pid:
            print_status(f"{name} exited and was restarted.")
        else:
            print_status(
                f"{name} keeps failing and will not be restarted. See {self.layout.logs / name}.log"
            )

    def _restart_supervisor(self) -> None:
        print_status("the supervisor died; restarting all processes …")
        processes.terminate_all(processes.find_leftovers(self.layout, self.installation.postgres))
        self._start_services()
        self._launch(programs.STAGE_APPLICATION)
        self._launch(programs.STAGE_BACKGROUND)
        self._launch_monitors()
