"""Liveness and readiness endpoints."""

import pkgutil
import threading
import time
from collections.abc import Callable
from typing import Final

import redis
import structlog
from django.apps import apps
from django.conf import settings
from django.db import DatabaseError, connection
from django.db.migrations.recorder import MigrationRecorder
from django.http import HttpRequest, JsonResponse
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_safe
from kombu.exceptions import OperationalError
from redis.exceptions import RedisError

from audit.status.sequencer_status import get_sequencer_status
from portal.celery import app
from portal.replicas.startup import check_replica

log = structlog.get_logger(__name__)

OK: Final = "ok"
WORKER_CACHE_SECONDS: Final = 5.0
WORKER_TIMEOUT_SECONDS: Final = 1.0

has_been_ready = threading.Event()


@require_safe
@never_cache
def liveness(_request: HttpRequest) -> JsonResponse:
    """Report liveness. Checks no dependency, so a database outage does not restart web servers."""
    return JsonResponse({"status": OK})


@require_safe
@never_cache
def readiness(_request: HttpRequest) -> JsonResponse:
    """Return 200 if all components are healthy, otherwise 503, with the status of each."""
    results = {name: check() for name, check in HEALTH_CHECKS.items()}
    is_ready = all(result == OK for result in results.values())
    status = OK if is_ready else "not ready"
    return JsonResponse({"status": status, "parts": results}, status=200 if is_ready else 503)


@require_safe
@never_cache
def web_readiness(_request: HttpRequest) -> JsonResponse:
    """Return 200 once this process has found its schema and agrees with the other replicas.

    A misconfigured replica therefore gets no traffic. A later outage affects all replicas alike, so
    they stay ready and respond with their own error messages.
    """
    if not has_been_ready.is_set():
        # The details name hosts and storage locations, so they are only logged.
        replica = "storage or keys are not usable; see the log" if check_replica() else OK
        results = {"database": check_schema(), "replica": replica}
        if any(result != OK for result in results.values()):
            return JsonResponse({"status": "not ready", "parts": results}, status=503)
        has_been_ready.set()
    return JsonResponse({"status": OK})


def check_schema() -> str:
    """Compare migration file names, because importing the migrations would cost time and memory."""
    try:
        applied = MigrationRecorder(connection).applied_migrations()
    except DatabaseError:
        return "not responding"
    has_missing = any(
        (config.label, module.name) not in applied
        for config in apps.get_app_configs()
        for module in pkgutil.iter_modules([f"{config.path}/migrations"])
        if module.name[0].isdigit()
    )
    return "has unapplied migrations; run manage.py migrate" if has_missing else OK


def check_database() -> str:
    try:
        with connection.cursor() as cursor:
            cursor.execute("SELECT 1")
    except DatabaseError:
        return "not responding"
    return OK


def check_broker() -> str:
    try:
        with redis.Redis.from_url(
            settings.CELERY_BROKER_URL, socket_timeout=1, socket_connect_timeout=1
        ) as client:
            client.ping()
    except RedisError:
        return "not responding"
    return OK


class WorkerCheck:
    """Ping the Celery workers, and cache the result for five seconds."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._checked_at = float("-inf")
        self._result = "not checked yet"

    def __call__(self) -> str:
        """Return ``OK`` if any worker responds, otherwise the error message."""
        with self._lock:
            if time.monotonic() - self._checked_at > WORKER_CACHE_SECONDS:
                self._result = self._ping()
                self._checked_at = time.monotonic()
            return self._result

    @staticmethod
    def _ping() -> str:
        # Use shorter broker timeouts than the workers do, so the probe returns quickly.
        timeouts = {"socket_timeout": 1, "socket_connect_timeout": 1}
        try:
            with app.connection_for_write(transport_options=timeouts) as connection:
                replies = app.control.ping(
                    timeout=WORKER_TIMEOUT_SECONDS, limit=1, connection=connection
                )
        except RedisError, OperationalError, OSError:
            log.warning("worker_not_asked", reason="the broker is not responding")
            return "the broker is not responding"
        return OK if replies else f"no worker responded within {WORKER_TIMEOUT_SECONDS:g} s"


def check_sequencer() -> str:
    """Check that the sequencer is appending recorded events to the audit log."""
    try:
        return get_sequencer_status()
    except DatabaseError:
        return "the database is not responding"


HEALTH_CHECKS: dict[str, Callable[[], str]] = {
    "database": check_database,
    "broker": check_broker,
    "worker": WorkerCheck(),
    "sequencer": check_sequencer,
}
