"""The processes that `make run` supervises."""

import os
import sys

from devkit.launcher.environment import Installation
from devkit.launcher.preparation import MANAGE_COMMAND
from devkit.launcher.supervision import SupervisedProgram

STAGE_DATABASES, STAGE_CLUSTER, STAGE_APPLICATION, STAGE_BACKGROUND, STAGE_DEMO = 1, 2, 3, 4, 5
"""Startup stages. Processes stop in the reverse order."""

QUEUES = "default,carry_out"
WEB_WORKER_CLASS = "portal.server.worker.LongPollWorker"
WEB_THREADS = str(max(8, 2 * (os.cpu_count() or 1)))


def get_service_programs(installation: Installation) -> list[SupervisedProgram]:
    """Return the embedded servers that all other processes depend on."""
    programs = []
    if installation.postgres:
        command = [sys.executable, "-m", "devkit.launcher", "serve-postgres"]
        programs.append(
            SupervisedProgram(
                "postgres", command, stage=STAGE_DATABASES, stop_signal="INT", stop_seconds=20
            )
        )
    if installation.valkey:
        programs.append(
            SupervisedProgram("valkey", installation.valkey.command(), stage=STAGE_DATABASES)
        )
    return programs


def _get_witness_programs(installation: Installation) -> list[SupervisedProgram]:
    """Return the local witness, unless an external witness is configured."""
    programs = []
    port = installation.variables.get("WITNESS_PORT")
    if port:
        home = installation.layout.witness
        command = [sys.executable, "-m", "audit.witness", "--listen", f"127.0.0.1:{port}"]
        command += ["--quiet", "--state", str(home / "state"), "--key", str(home / "key")]
        command += ["--policy", str(home / "policy")]
        programs.append(SupervisedProgram("witness", command, stage=STAGE_APPLICATION))
    return programs


def _get_mlflow_programs(installation: Installation) -> list[SupervisedProgram]:
    """Return the MLflow server if it is installed. It starts slowly, so startup does not wait for it."""
    server = installation.mlflow
    if server is None:
        return []
    environment = server.environment()
    return [
        SupervisedProgram(
            "mlflow", server.command(), stage=STAGE_BACKGROUND, environment=environment
        )
    ]


def _get_monitor_programs(installation: Installation) -> list[SupervisedProgram]:
    """Return Prometheus and Alertmanager if they are installed."""
    monitors = installation.monitors
    if monitors is None:
        return []
    return [
        SupervisedProgram("alertmanager", monitors.alertmanager_command(), stage=STAGE_DEMO),
        SupervisedProgram("prometheus", monitors.prometheus_command(), stage=STAGE_DEMO),
    ]


def get_application_programs(installation: Installation) -> list[SupervisedProgram]:
    """Return the Gatehouse processes and the sandbox cluster."""
    python = [sys.executable, "-m"]
    celery = [*python, "celery", "--quiet", "--app", "portal"]
    worker = ["--queues", QUEUES, "--concurrency", "2", "--loglevel", "WARNING"]
    # These exchange messages with other workers, and there are none.
    worker += ["--without-gossip", "--without-mingle", "--without-heartbeat"]
    cluster_options = ["--port", installation.variables["SANDBOX_CLUSTER_PORT"]]
    cluster_options += ["--state", str(installation.layout.cluster_state)]
    cluster_options += ["--start-delay", "0.05"]  # the demo waits for dozens of pods in a row
    listen = ["--bind", f"127.0.0.1:{installation.port}", "--no-control-socket"]
    listen += ["--log-level", "warning"]
    scale = [
        "--worker-class",
        WEB_WORKER_CLASS,
        "--workers",
        "1",
        "--threads",
        WEB_THREADS,
        "--preload",
    ]
    preloader = [*python, "devkit.launcher.preloader", str(installation.layout.preloader_socket)]
    return [
        SupervisedProgram("preloader", preloader, stage=STAGE_CLUSTER),
        SupervisedProgram(
            "cluster", [*python, "devkit.sandbox_cluster", *cluster_options], stage=STAGE_CLUSTER
        ),
        SupervisedProgram(
            "worker",
            [*celery, "worker", *worker],
            stage=STAGE_APPLICATION,
            # Soft shutdown: tasks that do not finish in five seconds are requeued.
            stop_signal="QUIT",
            stop_seconds=15,
            is_preloaded=True,
        ),
        SupervisedProgram("sequencer", [*python, "audit.sequencer"], stage=STAGE_APPLICATION),
        SupervisedProgram("signer", [*python, "audit.signer"], stage=STAGE_APPLICATION),
        *_get_witness_programs(installation),
        SupervisedProgram(
            "background",
            [*MANAGE_COMMAND, "background", "--skip-checks"],
            stage=STAGE_BACKGROUND,
            is_preloaded=True,
        ),
        SupervisedProgram(
            "web",
            [*python, "gunicorn", "portal.wsgi", *scale, *listen],
            stage=STAGE_APPLICATION,
            is_preloaded=True,
        ),
        *_get_mlflow_programs(installation),
        *_get_monitor_programs(installation),
    ]
