"""Background jobs for a registry: sync it, read model files and set aliases."""

import math
import os
import socket
import time
from collections.abc import Callable

from django.conf import settings
from django.urls import reverse

from catalog.models import Bar, Tier, User, get_system_user
from common.cache_lock import try_lock
from common.leases import LeaseLost, generate_holder_name
from models_registry.actions import apply_alias_update, lease
from models_registry.actions.check_approvals import check_approvals
from models_registry.actions.complete_version_import import (
    claim_version_import,
    complete_version_import,
    postpone_version_import,
    renew_import_lease,
)
from models_registry.actions.pop_sync_hints import pop_sync_hints
from models_registry.actions.record_metastore import record_metastore
from models_registry.clients.base import (
    ApprovalRecorder,
    LimitDetector,
    MetastoreReader,
    ModelRegistry,
    RegistryError,
    RegistryRateLimited,
    RegistryRejected,
    RegistryServerError,
    RegistryUnavailable,
    RemoteRun,
    SyncPacer,
    VersionLocation,
)
from models_registry.clients.connection import connect
from models_registry.clients.naming import matches_patterns, split_patterns
from models_registry.integrity.check import MAX_RESULT_AGE, check_files
from models_registry.models import AliasOrder, Hint, ModelVersion, Registry, SyncResult
from models_registry.models.managed_service import ManagedService
from models_registry.models.problems import VersionProblem
from models_registry.sync.digests import FileScan, build_unreadable_scan, read_files
from models_registry.sync.identity import find_version_mismatch, get_current_model_name
from models_registry.sync.queue import enqueue_file_scan, enqueue_hint_sync
from models_registry.sync.shared_aliases import is_owned_elsewhere
from models_registry.sync.snapshot import fetch_measurements, find_logged_model_id
from models_registry.workers.reconcile import ProgressCallback, RegistryReconciler, ignore_progress

LEASE_RENEWAL_SECONDS = 30
BATCH_TIME_LIMIT_SECONDS = 2.0
"""How long a worker reads files before yielding to other tasks."""
SCAN_LOCK_SECONDS = 60
"""Expiry of the file scan's cache lock, in case its worker crashes."""
MAX_STORE_ATTEMPTS = 4
"""Consecutive failures before giving up on an external store that MLflow may not have access to."""
_UNFINISHED = frozenset({"RUNNING", "SCHEDULED"})


def build_lease_holder() -> str:
    """Return a unique lease holder name for this run."""
    return generate_holder_name(f"{socket.gethostname()[:60]}/{os.getpid()}")


def sync(
    registry_id: int, *, every_answer: bool = False, tell: ProgressCallback = ignore_progress
) -> bool:
    """Sync a registry. Return False if it is disabled or another worker has the lease.

    Args:
        every_answer: Also parse responses that have not changed since the last sync.
        tell: Receives progress updates.
    """
    holder, by = build_lease_holder(), get_system_user()
    registry = lease.claim_sync_lease(registry_id, holder=holder)
    if registry is None:
        return False
    try:
        _run_full_sync(registry, holder, by, every_answer=every_answer, tell=tell)
    except (RegistryUnavailable, RegistryRejected) as error:
        _record_failure(registry, error, holder, by)
    except LeaseLost:
        return False
    enqueue_missed_hints(registry_id)
    return True


def _run_full_sync(
    registry: Registry, holder: str, by: User, *, every_answer: bool, tell: ProgressCallback
) -> None:
    client, last_sync = _connect_for_sync(registry, holder), registry.sync
    previous_pages = [] if every_answer else last_sync.pages.get("versions", [])

    def look_at_hints() -> None:
        for name in pop_sync_hints(registry, holder=holder):
            RegistryReconciler(registry, client, holder, by).sync_model(name)

    run = RegistryReconciler(registry, client, holder, by, between=look_at_hints, tell=tell)
    run.sync_all(pages_before=previous_pages, about=last_sync.versions_seen)
    look_at_hints()
    warning = _check_coverage(registry, client, run.names)
    # The open source server also hides deleted models from a restricted account.
    if run.hidden and not run.names and registry.service == ManagedService.DATABRICKS:
        raise RegistryRejected(f"{run.hidden_summary} {warning}".strip())
    if registry.product.approved_stage:
        check_approvals(registry, holder=holder, by=by)
    lease.record_sync_success(
        registry,
        _build_message(registry, run.sentence, warning, _describe_metastore(registry)),
        counts=(len(run.names), len(run.seen)),
        pages=run.pages,
        min_delay=client.get_sync_delay() if isinstance(client, SyncPacer) else 0,
        holder=holder,
        by=by,
    )


def _connect_for_sync(registry: Registry, holder: str) -> ModelRegistry:
    """Connect, and record the server's metastore until it is known."""
    client = connect(registry)
    if registry.metastore_id or not isinstance(client, MetastoreReader):
        return client
    if metastore_id := client.fetch_metastore_id():
        record_metastore(registry, metastore_id, holder=holder)
    return client


def _describe_metastore(registry: Registry) -> str:
    if registry.service != ManagedService.DATABRICKS or registry.metastore_id:
        return ""
    return (
        "The workspace does not report its metastore, so a model with the same name in another "
        "workspace counts as the same model."
    )


def _check_coverage(registry: Registry, client: ModelRegistry, names: list[str]) -> str:
    """Return a warning if the registry's settings may leave out models.

    Raises:
        RegistryRejected: No model matches, and a limit of the client could be the reason.
    """
    patterns = split_patterns(registry.model_patterns)
    unmatched = [
        pattern
        for pattern in patterns
        if not any(matches_patterns(name, pattern) for name in names)
    ]
    warning = ""
    if unmatched:
        hint = (
            "Check the name patterns, which are case-sensitive."
            if names
            else "The registry lists no models for this account."
        )
        warning = f"No model matches {', '.join(map(repr, unmatched))}. {hint}"
        if registry.service == ManagedService.DATABRICKS:
            warning += " A model is hidden without USE CATALOG, USE SCHEMA and EXECUTE."
    if not isinstance(client, LimitDetector):
        return warning
    if unmatched == patterns:
        try:
            client.check_limits()
        except RegistryRejected as error:
            raise RegistryRejected(f"{warning} {error.sentence}") from error
        return warning
    return f"{warning} {client.describe_skipped_models()}".strip()


def _build_message(registry: Registry, *parts: str) -> str:
    """Join the parts of a sync's result. An earlier release may have accepted an unsupported URL."""
    unsupported = registry.product.describe_unsupported(registry)
    return " ".join(filter(None, (*parts, unsupported)))


def process_sync_hints(registry_id: int) -> bool:
    """Sync the models that webhooks reported, and return whether this worker had the lease."""
    holder, by = build_lease_holder(), get_system_user()
    registry = lease.claim_sync_lease(registry_id, holder=holder)
    if registry is None:
        return False
    try:
        client = _connect_for_sync(registry, holder)
        while names := pop_sync_hints(registry, holder=holder):
            for name in names:
                RegistryReconciler(registry, client, holder, by).sync_model(name)
        lease.release_sync_lease(registry, holder=holder)
    except (RegistryUnavailable, RegistryRejected) as error:
        _record_failure(registry, error, holder, by)
    except LeaseLost:
        return False
    else:
        enqueue_missed_hints(registry_id)
    return True


def enqueue_missed_hints(registry_id: int) -> None:
    """Enqueue hints that arrived just before the lease was released.

    Their own tasks found the registry leased and exited.
    """
    if Hint.objects.filter(registry=registry_id).exists():
        enqueue_hint_sync(registry_id)


def _record_failure(registry: Registry, error: RegistryError, holder: str, by: User) -> None:
    result = SyncResult.REFUSED if isinstance(error, RegistryRejected) else SyncResult.ERRORED
    delay = error.retry_after if isinstance(error, RegistryRateLimited) else 0
    try:
        lease.record_sync_failure(
            registry,
            _build_message(registry, error.sentence),
            result=result,
            min_delay=delay,
            holder=holder,
            by=by,
        )
    except LeaseLost:
        return


def read_file_batch(registry_id: int) -> None:
    """Read model files for a short time, then requeue the remaining work.

    One process runs at a time, so that a large first import does not occupy every worker. The cache
    lock is advisory: a concurrent reader leases different versions.
    """
    ends_at = time.monotonic() + BATCH_TIME_LIMIT_SECONDS
    with try_lock(f"models_registry.reading_files.{registry_id}", SCAN_LOCK_SECONDS) as is_locked:
        if is_locked:
            scan_pending_version_files(registry_id, ends_at=ends_at)
    if time.monotonic() >= ends_at:
        enqueue_file_scan(registry_id)


def scan_pending_version_files(
    registry_id: int, *, ends_at: float = math.inf, tell: Callable[[], None] = lambda: None
) -> int:
    """Complete pending version imports and return the count.

    Args:
        ends_at: Monotonic time after which no new version is started.
        tell: Called after each version.
    """
    completed, client = 0, None
    while time.monotonic() < ends_at and (version := claim_version_import(registry_id)):
        try:
            client = client or connect(version.model.registry)
            completed += _finish_import(client, version)
        except RegistryRateLimited as error:
            postpone_version_import(version, error.sentence, seconds=math.ceil(error.retry_after))
            return completed
        except RegistryUnavailable as error:
            postpone_version_import(version, error.sentence)
            return completed
        except RegistryRejected as error:
            postpone_version_import(version, error.sentence)
        except LeaseLost:
            continue
        tell()
    return completed


def _finish_import(client: ModelRegistry, version: ModelVersion) -> int:
    run = _refetch_run(client, version)
    if reason := _get_wait_reason(version, run):
        postpone_version_import(version, reason, seconds=10)
        return 0
    scan = _scan_files(client, version)
    if scan is None:
        return 0
    version.mlflow_model_id = version.mlflow_model_id or find_logged_model_id(
        scan.uri, scan.description
    )
    measurements = fetch_measurements(
        client, version
    )  # last, because evaluation often follows registration
    complete_version_import(version, scan, run, measurements=measurements, by=get_system_user())
    return 1


def _scan_files(client: ModelRegistry, version: ModelVersion) -> FileScan | None:
    """Read the version's files, or return None if the attempt was postponed.

    Many servers cannot access their users' artifact stores and report the same error as for an
    outage. External stores get a limited number of attempts. Files that MLflow hosts are retried
    indefinitely.
    """
    uri = client.download_uri(version.model.name, version.number)
    model_id = version.mlflow_model_id or find_logged_model_id(uri)
    location = VersionLocation(version.model.name, version.number, uri, version.run_id, model_id)
    try:
        return read_files(client, location, on_progress=_build_lease_renewer(version))
    except RegistryServerError as error:
        prefix = f"{version.model.registry.product.label} cannot read the files itself:"
        failed_before = version.has_problem(VersionProblem.STORE_ERROR)
        is_exhausted = failed_before and version.intake_tries >= MAX_STORE_ATTEMPTS
        if is_exhausted and not client.keeps(location.uri):
            return build_unreadable_scan(client, location, error.sentence)
        postpone_version_import(
            version, f"{prefix} {error.sentence}", problem=VersionProblem.STORE_ERROR
        )
        return None


def _refetch_run(client: ModelRegistry, version: ModelVersion) -> RemoteRun | None:
    """Refetch a run that was unfinished when the version was discovered."""
    if version.run_status not in _UNFINISHED:
        return None
    return client.runs([version.run_id]).get(version.run_id)


def _get_wait_reason(version: ModelVersion, run: RemoteRun | None) -> str:
    age = time.time() - version.taken_in_at.timestamp()
    if age > settings.MODEL_RUN_PATIENCE_SECONDS:
        return ""
    if run is not None and run.status in _UNFINISHED:
        return f"Waiting for run {run.run_id} to finish so that all its data is imported."
    if version.status == "PENDING_REGISTRATION":
        return f"{version.model.registry.product.label} is still registering this version."
    return ""


def _build_lease_renewer(version: ModelVersion) -> Callable[[], None]:
    renewed = time.monotonic()

    def renew() -> None:
        nonlocal renewed
        if time.monotonic() - renewed > LEASE_RENEWAL_SECONDS:
            renewed = time.monotonic()
            renew_import_lease(version)

    return renew


def apply_pending_alias_updates(registry_id: int) -> int:
    """Apply the pending alias updates in the registry and return the count."""
    done, client = 0, None
    while order := apply_alias_update.claim_alias_update(registry_id):
        try:
            client = client or connect(order.model.registry)
            _set_alias(client, order)
        except RegistryUnavailable as error:
            apply_alias_update.postpone_alias_update(order, error.sentence)
            return done
        except RegistryRejected as error:
            apply_alias_update.mark_alias_update_rejected(
                order, error.sentence, by=get_system_user()
            )
        else:
            apply_alias_update.finish_alias_update(order, by=get_system_user())
            done += 1
    return done


def _set_alias(client: ModelRegistry, order: AliasOrder) -> None:
    """Set the alias after confirming that the registry still has the deployed version.

    For production, also write the approval. Doing so earlier would let the registry's own automation
    deploy the version during a freeze.

    Raises:
        RegistryRejected: The version was deleted, replaced, changed or quarantined, or the alias
            is another project's.
        RegistryUnavailable: Its files cannot be checked.
    """
    version = order.version
    version.model = order.model
    digest, project = version.digest, order.model.registry.project_id
    if Bar.objects.active().for_digests([digest], project).exists():
        raise RegistryRejected(f"{version} is quarantined.")
    if is_owned_elsewhere(order):
        raise RegistryRejected("Another project owns this alias. Choose another one, or none.")
    name = get_current_model_name(client, order.model)
    if mismatch := find_version_mismatch(client, version, name):
        raise RegistryRejected(mismatch.message)
    if version.artifact_version is not None:
        result = check_files(version.artifact_version, max_age=MAX_RESULT_AGE)
        if not result.is_same:
            raise (RegistryRejected if result.is_different else RegistryUnavailable)(result.message)
    if isinstance(client, ApprovalRecorder) and order.environment.tier == Tier.PRODUCTION:
        path = reverse("portal:change-request", args=[order.change_request])
        link = f"{settings.PUBLIC_URL.rstrip('/')}{path}"
        note = (
            f"Deployed to {order.environment.name} by Gatehouse CR-{order.change_request}: {link}"
        )
        client.record_approval(name, version.number, note)
    client.set_alias(name, order.alias, version.number)
