"""Background jobs for a registry: sync it, read model files and set aliases."""

import math
import os
import socket
import time
from collections.abc import Callable
from typing import Protocol, cast

from django.conf import settings
from django.core.cache import cache
from django.utils.module_loading import import_string

from catalog.models import Bar, User, the_portal
from common.leases import LeaseLost, unique_holder
from models_registry.actions import carry_out_alias_order, lease
from models_registry.actions.complete_version import (
    NOTHING_LOGGED,
    Logged,
    claim_version,
    complete_version,
    postpone_version,
    renew_version,
)
from models_registry.actions.take_hints import take_hints
from models_registry.clients.port import (
    ModelRegistry,
    RegistryErred,
    RegistryRefused,
    RegistryUnavailable,
    RunSeen,
    StoredVersion,
)
from models_registry.clients.secrets import load_registry_secret
from models_registry.digesting import FilesRead, read_files, without_files
from models_registry.identity import difference, name_now
from models_registry.models import AliasOrder, Hint, ModelVersion, Registry, SyncResult
from models_registry.queue import nudge_files, nudge_hints
from models_registry.reconcile import Reconcile, Tell, in_silence

RENEW_SECONDS = 30
PORTION_SECONDS = 2.0
"""How long a worker reads files before yielding to other tasks."""
MARK_SECONDS = 60
"""Expiry of the file scan's cache lock, in case its worker crashes."""
TRIES_OF_A_STORE = 4
"""Consecutive failures before giving up on an external store that MLflow may not have access to."""
_UNFINISHED = frozenset({"RUNNING", "SCHEDULED"})
_NOT_READ_YET = "MLflow cannot read the files itself:"


class Connect(Protocol):
    """The type of the factory named in settings.MODEL_REGISTRY_CLIENT."""

    def __call__(self, tracking_url: str, secret: str) -> ModelRegistry:
        """Return a client for the tracking server."""


def connect(registry: Registry) -> ModelRegistry:
    """Return a client for the registry.

    Raises:
        RegistryRejected: The secret cannot be read.
    """
    factory = cast("Connect", import_string(settings.MODEL_REGISTRY_CLIENT))
    return factory(registry.tracking_url, load_registry_secret(registry, "credentials"))


def holder_name() -> str:
    """Return a unique lease holder name for this run."""
    return unique_holder(f"{socket.gethostname()[:60]}/{os.getpid()}")


def sync(registry_id: int, *, every_answer: bool = False, tell: Tell = in_silence) -> bool:
    """Sync a registry. Return False if it is disabled or another worker has the lease.

    Args:
        every_answer: Also parse responses that have not changed since the last sync.
        tell: Receives progress updates.
    """
    holder, by = holder_name(), the_portal()
    registry = lease.claim(registry_id, holder=holder)
    if registry is None:
        return False
    try:
        _compare(registry, holder, by, every_answer=every_answer, tell=tell)
    except RegistryUnavailable as error:
        _fail(registry, error.sentence, SyncResult.ERRORED, holder, by)
    except RegistryRefused as error:
        _fail(registry, error.sentence, SyncResult.REFUSED, holder, by)
    except LeaseLost:
        return False
    nudge_missed_hints(registry_id)
    return True


def _compare(registry: Registry, holder: str, by: User, *, every_answer: bool, tell: Tell) -> None:
    client, last_sync = connect(registry), registry.sync
    previous_pages = [] if every_answer else last_sync.pages.get("versions", [])

    def look_at_hints() -> None:
        for name in take_hints(registry, holder=holder):
            Reconcile(registry, client, holder, by).of_model(name)

    run = Reconcile(registry, client, holder, by, between=look_at_hints, tell=tell)
    run.everything(pages_before=previous_pages, about=last_sync.versions_seen)
    look_at_hints()
    lease.succeed(
        registry,
        run.sentence,
        counts=(len(run.names), len(run.seen)),
        pages=run.pages,
        holder=holder,
        by=by,
    )


def look_at_hints(registry_id: int) -> bool:
    """Sync the models that webhooks reported, and return whether this worker had the lease."""
    holder, by = holder_name(), the_portal()
    registry = lease.claim(registry_id, holder=holder)
    if registry is None:
        return False
    try:
        client = connect(registry)
        while names := take_hints(registry, holder=holder):
            for name in names:
                Reconcile(registry, client, holder, by).of_model(name)
        lease.release(registry, holder=holder)
    except RegistryUnavailable as error:
        _fail(registry, error.sentence, SyncResult.ERRORED, holder, by)
    except RegistryRefused as error:
        _fail(registry, error.sentence, SyncResult.REFUSED, holder, by)
    except LeaseLost:
        return False
    else:
        nudge_missed_hints(registry_id)
    return True


def nudge_missed_hints(registry_id: int) -> None:
    """Enqueue hints that arrived just before the lease was released.

    Their own tasks found the registry leased and exited.
    """
    if Hint.objects.filter(registry=registry_id).exists():
        nudge_hints(registry_id)


def _fail(registry: Registry, message: str, result: SyncResult, holder: str, by: User) -> None:
    try:
        lease.fail(registry, message, result=result, holder=holder, by=by)
    except LeaseLost:
        return


def read_some_files(registry_id: int) -> None:
    """Read model files for a short time, then requeue the remaining work.

    One process runs at a time, so that a large first import does not occupy every worker. The cache
    lock is advisory: a concurrent reader leases different versions.
    """
    lock_key = f"models_registry.reading_files.{registry_id}"
    if not cache.add(lock_key, 1, timeout=MARK_SECONDS):
        return
    ends_at = time.monotonic() + PORTION_SECONDS
    try:
        read_waiting_files(registry_id, ends_at=ends_at)
    finally:
        cache.delete(lock_key)
    if time.monotonic() >= ends_at:
        nudge_files(registry_id)


def read_waiting_files(
    registry_id: int, *, ends_at: float = math.inf, tell: Callable[[], None] = lambda: None
) -> int:
    """Complete pending version imports and return the count.

    Args:
        ends_at: Monotonic time after which no new version is started.
        tell: Called after each version.
    """
    completed, client = 0, None
    while time.monotonic() < ends_at and (version := claim_version(registry_id)):
        try:
            client = client or connect(version.model.registry)
            completed += _complete(client, version)
        except RegistryUnavailable as error:
            postpone_version(version, error.sentence)
            return completed
        except RegistryRefused as error:
            postpone_version(version, error.sentence)
        except LeaseLost:
            continue
        tell()
    return completed


def _complete(client: ModelRegistry, version: ModelVersion) -> int:
    run = _run_again(client, version)
    if reason := _why_not_yet(version, run):
        postpone_version(version, reason, seconds=10)
        return 0
    scan = _files_of(client, version)
    if scan is None:
        return 0
    complete_version(version, scan, run, logged=_logged(client, version), by=the_portal())
    return 1


def _files_of(client: ModelRegistry, version: ModelVersion) -> FilesRead | None:
    """Read the version's files, or return None if the attempt was postponed.

    Many servers cannot access their users' artifact stores and report the same error as for an
    outage. External stores get a limited number of attempts. Files that MLflow hosts are retried
    indefinitely.
    """
    location = StoredVersion(
        version.model.name,
        version.number,
        client.download_uri(version.model.name, version.number),
        version.run_id,
        version.mlflow_model_id,
    )
    try:
        return read_files(client, location, tell=_renewing(version))
    except RegistryErred as error:
        failed_before = version.digest_sentence.startswith(_NOT_READ_YET)
        is_exhausted = failed_before and version.intake_tries >= TRIES_OF_A_STORE
        if is_exhausted and not client.keeps(location.uri):
            return without_files(client, location, error.sentence)
        postpone_version(version, f"{_NOT_READ_YET} {error.sentence}")
        return None


def _logged(client: ModelRegistry, version: ModelVersion) -> Logged:
    """Fetch the logged model's metrics. Done last, because evaluation often follows registration."""
    if not version.mlflow_model_id:
        return NOTHING_LOGGED
    try:
        return client.logged_metrics(version.mlflow_model_id), ""
    except RegistryRefused as error:
        return [], f"Could not fetch metrics from other runs: {error.sentence}"


def _run_again(client: ModelRegistry, version: ModelVersion) -> RunSeen | None:
    """Refetch a run that was unfinished when the version was discovered."""
    if version.run_status not in _UNFINISHED:
        return None
    return client.runs([version.run_id]).get(version.run_id)


def _why_not_yet(version: ModelVersion, run: RunSeen | None) -> str:
    age = time.time() - version.taken_in_at.timestamp()
    if age > settings.MODEL_RUN_PATIENCE_SECONDS:
        return ""
    if run is not None and run.status in _UNFINISHED:
        return f"Waiting for run {run.run_id} to finish so that all its data is imported."
    if version.status == "PENDING_REGISTRATION":
        return "MLflow is still registering this version."
    return ""


def _renewing(version: ModelVersion) -> Callable[[], None]:
    renewed = time.monotonic()

    def renew() -> None:
        nonlocal renewed
        if time.monotonic() - renewed > RENEW_SECONDS:
            renewed = time.monotonic()
            renew_version(version)

    return renew


def set_waiting_aliases(registry_id: int) -> int:
    """Apply the pending alias updates in MLflow and return the count."""
    done, client = 0, None
    while order := carry_out_alias_order.claim_order(registry_id):
        try:
            client = client or connect(order.model.registry)
            _set_alias(client, order)
        except RegistryUnavailable as error:
            carry_out_alias_order.postpone_order(order, error.sentence)
            return done
        except RegistryRefused as error:
            carry_out_alias_order.refuse_order(order, error.sentence, by=the_portal())
        else:
            carry_out_alias_order.finish_order(order, by=the_portal())
            done += 1
    return done


def _set_alias(client: ModelRegistry, order: AliasOrder) -> None:
    """Set the alias after confirming that MLflow still has the deployed version.

    Raises:
        RegistryRejected: The version was deleted, replaced or quarantined.
    """
    version = order.version
    version.model = order.model
    digest, project = version.digest, order.model.registry.project_id
    if Bar.objects.standing().on([digest], project).exists():
        raise RegistryRefused(f"{version} is quarantined.")
    name = name_now(client, order.model)
    if mismatch := difference(client, version, name):
        raise RegistryRefused(mismatch)
    client.set_alias(name, order.alias, version.number)
