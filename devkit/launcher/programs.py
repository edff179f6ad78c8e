"""The processes that `make run` supervises."""

import os
import sys

from devkit.launcher.environment import Installation
from devkit.launcher.preparation import MANAGE
from devkit.launcher.supervision import Program

SERVICES, WORLD, SERVING, AFTERWARDS, WITH_DEMO = 1, 2, 3, 4, 5
"""Startup stages. Processes stop in the reverse order."""

QUEUES = "default,carry_out"


def services(installation: Installation) -> list[Program]:
    """Return the embedded servers that all other processes depend on."""
    programs = []
    if installation.postgres:
        command = [sys.executable, "-m", "devkit.launcher", "serve-postgres"]
        programs.append(
            Program("postgres", command, stage=SERVICES, stop_signal="INT", stop_seconds=20)
        )
    if installation.valkey:
        programs.append(Program("valkey", installation.valkey.command(), stage=SERVICES))
    return programs


def _witnesses(installation: Installation) -> list[Program]:
    """Return the checkpoint courier and, unless an external witness is configured, the local witness."""
    courier = [*MANAGE, "courier"]
    programs = [Program("courier", courier, stage=AFTERWARDS)]
    port = installation.variables.get("WITNESS_PORT")
    if port:
        home = installation.layout.witness
        command = [sys.executable, "-m", "audit.witness", "--listen", f"127.0.0.1:{port}"]
        command += ["--quiet", "--state", str(home / "state"), "--key", str(home / "key")]
        command += ["--policy", str(home / "policy")]
        programs.append(Program("witness", command, stage=SERVING))
    return programs


def _mlflow(installation: Installation) -> list[Program]:
    """Return the MLflow server if it is installed. It starts slowly, so startup does not wait for it."""
    server = installation.mlflow
    if server is None:
        return []
    environment = server.environment()
    return [Program("mlflow", server.command(), stage=AFTERWARDS, environment=environment)]


def _monitors(installation: Installation) -> list[Program]:
    """Return Prometheus and Alertmanager if they are installed."""
    monitors = installation.monitors
    if monitors is None:
        return []
    return [
        Program("alertmanager", monitors.alertmanager_command(), stage=WITH_DEMO),
        Program("prometheus", monitors.prometheus_command(), stage=WITH_DEMO),
    ]


def portal(installation: Installation) -> list[Program]:
    """Return the Gatehouse processes and the sandbox cluster."""
    python = [sys.executable, "-m"]
    # In a container, root may be the only user.
    root_warning_filter = "ignore:You're running the worker with superuser privileges"
    celery = [
        sys.executable,
        "-W",
        root_warning_filter,
        "-m",
        "celery",
        "--quiet",
        "--app",
        "portal",
    ]
    cluster_options = ["--port", installation.variables["SANDBOX_CLUSTER_PORT"]]
    cluster_options += ["--state", str(installation.layout.cluster_state)]
    schedule = str(installation.layout.home / "beat")
    threads = str(max(4, 2 * (os.cpu_count() or 1)))
    listen = ["--bind", f"127.0.0.1:{installation.port}", "--no-control-socket"]
    listen += ["--log-level", "warning"]
    scale = ["--worker-class", "gthread", "--workers", "2", "--threads", threads, "--preload"]
    return [
        Program("cluster", [*python, "devkit.sandbox_cluster", *cluster_options], stage=WORLD),
        Program(
            "worker",
            [*celery, "worker", "--queues", QUEUES, "--concurrency", "4", "--loglevel", "WARNING"],
            stage=SERVING,
            # Soft shutdown: tasks that do not finish in five seconds are requeued.
            stop_signal="QUIT",
            stop_seconds=15,
        ),
        Program("sequencer", [*python, "audit.sequencer"], stage=SERVING),
        Program("signer", [*python, "audit.signer"], stage=SERVING),
        *_witnesses(installation),
        Program("streamer", [*MANAGE, "streamer"], stage=AFTERWARDS),
        Program("notifier", [*MANAGE, "notifier"], stage=AFTERWARDS),
        Program("watcher", [*MANAGE, "watcher"], stage=AFTERWARDS),
        Program(
            "web",
            [*python, "gunicorn", "portal.wsgi", *scale, *listen],
            stage=SERVING,
            environment={"WEB_THREADS": threads},
        ),
        *_mlflow(installation),
        *_monitors(installation),
        # Start beat last. Nothing depends on it, and the others need the CPU during startup.
        Program("beat", [*celery, "beat", "--schedule", schedule, "--pidfile="], stage=AFTERWARDS),
    ]
