"""Finish importing a model version: store its digest and register it as an artifact version."""

from datetime import timedelta

from django.conf import settings
from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.models import User
from common.governance import Safeguard, governed
from common.leases import Lease
from common.retries import backoff
from models_registry.audit_events import ModelEvent
from models_registry.clients.base import RemoteMeasurements, RemoteRun
from models_registry.hooks import MODEL_CARDS
from models_registry.models import DigestBasis, Intake, ModelVersion
from models_registry.models.managed_service import ManagedService
from models_registry.models.problems import VersionProblem
from models_registry.models.registry_kind import DEFAULT_KIND
from models_registry.models.version import MODELS_SCHEME
from models_registry.retraining.version_linking import get_retraining_tag, link_retraining_request
from models_registry.sync.digests import (
    FileScan,
    compute_files_digest,
    compute_metadata_digest,
    parse_flavors,
    parse_model_signature,
)
from models_registry.sync.metric_updates import NEWEST_VERSIONS, SOURCE_GONE
from models_registry.sync.plots import schedule_plot_import
from models_registry.sync.registration import register_imported_version
from models_registry.sync.snapshot import apply_measurements, compute_snapshot_digest, snapshot_run
from models_registry.sync.vouchers import apply_vouchers

MAX_BACKOFF_SECONDS = 3600


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def claim_version_import(registry_id: int) -> ModelVersion | None:
    """Lease the oldest version whose files are due to be read, or return None."""
    waiting = ModelVersion.objects.waiting_for_files().filter(model__registry=registry_id)
    related = waiting.select_related("model__registry__project")
    version = related.select_for_update(of=("self",), no_key=True, skip_locked=True).first()
    if version is not None:
        _lease(version).acquire(intake_tries=version.intake_tries + 1)
    return version


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def renew_import_lease(version: ModelVersion) -> None:
    """Renew the lease while large files are being read."""
    _lease(version).renew()


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def postpone_version_import(
    version: ModelVersion,
    sentence: str,
    *,
    seconds: int | None = None,
    problem: VersionProblem | None = None,
) -> None:
    """Schedule another import attempt. The message appears on the version's page.

    Args:
        seconds: A fixed delay that does not count as a failure. The default is exponential backoff.
    """
    tries = version.intake_tries if seconds is None else 0
    delay = backoff(tries, initial=10, maximum=MAX_BACKOFF_SECONDS) if seconds is None else seconds
    version.set_message("digest_sentence", sentence, problem)
    _lease(version).held().filter(intake=Intake.WAITING).update(
        intake_due_at=timezone.now() + timedelta(seconds=delay),
        intake_tries=tries,
        digest_sentence=sentence,
        problems=version.problems,
    )


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def complete_version_import(
    version: ModelVersion,
    read: FileScan,
    run: RemoteRun | None = None,
    *,
    measurements: RemoteMeasurements | None = None,
    by: User,
) -> ModelVersion:
    """Store the file digests and register the artifact version. Idempotent.

    Args:
        run: The current run data, if the run was unfinished when the version was discovered.
        measurements: The model's own metrics and parameters, which replace those of the run.
    """
    row = (
        ModelVersion.objects.select_for_update(of=("self",), no_key=True)
        .select_related("model__registry__project", "model__artifact")
        .get(pk=version.pk)
    )
    if row.intake == Intake.COMPLETE:
        return row
    previous_tag = get_retraining_tag(row)
    if run is not None:
        snapshot_run(row, run)
    row.mlflow_model_id = version.mlflow_model_id
    if measurements is not None:
        apply_measurements(row, measurements)
    elif row.mlflow_model_id and row.model.registry.kind == DEFAULT_KIND:
        row.set_message("metric_remarks", [SOURCE_GONE], VersionProblem.SOURCE_GONE)
    row.metrics_read_at = row.metrics_checked_at = timezone.now()
    row.snapshot_digest = compute_snapshot_digest(row)
    digest = _apply_file_scan(row, read)
    row.artifact_version = register_imported_version(row, digest, by=by)
    much_newer = row.model.versions.filter(number__gte=row.number + NEWEST_VERSIONS)
    if row.is_refreshable and not much_newer.exists():
        schedule_plot_import(row)
    row.save()
    record(
        ModelEvent.VERSION_COMPLETED,
        subject=row,
        by=by,
        digest=digest,
        basis=row.digest_sentence,
        artifact_version=row.artifact_version.pk,
        snapshot=row.snapshot_digest,
        files=len(row.files),
    )
    apply_vouchers(row)
    if get_retraining_tag(row) != previous_tag:
        link_retraining_request(row, by=by)
    MODEL_CARDS.load()([row.artifact_version.pk])
    return row


def _apply_file_scan(row: ModelVersion, scan: FileScan) -> str:
    """Copy the file data to the row and return the digest."""
    row.intake = Intake.COMPLETE
    row.download_uri = scan.uri
    row.files, row.size = scan.files or [], scan.size
    row.flavours, row.signature = (
        parse_flavors(scan.description),
        parse_model_signature(scan.description),
    )
    row.remarks = [*row.remarks, *scan.remarks]
    if scan.files:
        row.digest_basis = DigestBasis.PINNED if scan.is_pinned else DigestBasis.FILES
        row.set_message("digest_sentence", scan.sentence)
        return compute_files_digest(scan.files)
    row.digest_basis = DigestBasis.RECORD
    message = (
        f"{scan.sentence} The digest covers the version's registry metadata only, so it does not "
        "detect changes to the files."
    )
    row.set_message("digest_sentence", message, scan.problem)
    return _find_digest_of_copy(row) or compute_metadata_digest(row)


def _find_digest_of_copy(row: ModelVersion) -> str | None:
    """A copy and its original share a metadata digest, so that adverse facts apply to both."""
    if not row.download_uri or not (row.run_id or row.mlflow_model_id):
        return None
    same = ModelVersion.objects.filter(
        model__registry__project=row.model.registry.project_id,
        model__registry__tracking_url=row.model.registry.tracking_url,
        digest_basis=DigestBasis.RECORD,
        run_id=row.run_id,
    )
    is_copy = Q(source=f"{MODELS_SCHEME}{row.model.name}/{row.number}")
    has_same_files = Q(download_uri=row.download_uri)
    if row.model.registry.service == ManagedService.DATABRICKS:  # each version has its own URI
        same = same.filter(is_copy | Q(download_uri=row.source))
    elif row.source.startswith(MODELS_SCHEME):
        same = same.filter(has_same_files)
    else:
        same = same.filter(is_copy, has_same_files)
    return same.order_by("-pk").values_list("artifact_version__digest", flat=True).first()


def _lease(version: ModelVersion) -> Lease[ModelVersion]:
    duration = timedelta(seconds=settings.MODELS_LEASE_SECONDS)
    return Lease(version, duration, expiry_field="intake_due_at", holder_field=None)
