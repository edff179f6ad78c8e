"""Run a version's integrity check under a lease and store the result."""

import time
from collections.abc import Callable, Sequence
from datetime import timedelta
from typing import Final

from django.utils import timezone

from catalog.models import ArtifactVersion, Environment
from common.leases import LeaseLost
from models_registry.actions.confirm_version import (
    abort_version_check,
    claim_version_check,
    finish_version_check,
    renew_version_check,
)
from models_registry.clients.base import (
    ModelRegistry,
    RegistryError,
    VersionLocation,
    VersionMeasurementSource,
)
from models_registry.clients.connection import connect
from models_registry.integrity.result import IntegrityResult
from models_registry.models import IntegrityOutcome, ModelVersion
from models_registry.models.problems import VersionProblem
from models_registry.models.proof import get_digest_proof
from models_registry.sync.comparison import FileComparison, compare_files
from models_registry.sync.identity import find_version_mismatch, get_current_model_name

MAX_RESULT_AGE: Final = timedelta(minutes=1)
"""A deployment reuses a result newer than this."""
_LEASE_RENEWAL_SECONDS: Final = 20


def check_files(
    artifact_version: ArtifactVersion,
    *,
    max_age: timedelta = timedelta(0),
    on_progress: Callable[[], None] = lambda: None,
) -> IntegrityResult:
    """Compare what the registry holds now with what the version's digest covers.

    Makes network calls and commits the result, so do not call it inside a transaction. A registry
    failure gives an unknown result instead of an exception.

    Args:
        max_age: A definite result newer than this is reused.
        on_progress: Called regularly while files are read, to renew the caller's own lease.
    """
    rows = ModelVersion.objects.select_related("model__registry")
    version = rows.filter(artifact_version=artifact_version).first()
    if version is None:
        message = f"{artifact_version} was not imported from a registry, so it cannot be checked."
        proof = get_digest_proof(artifact_version)
        return IntegrityResult(IntegrityOutcome.UNKNOWN, message, proof)
    if not version.model.registry.is_active:
        message = f"Cannot check {version} because registry {version.model.registry} is disabled."
        return IntegrityResult(IntegrityOutcome.UNKNOWN, message, version.digest_proof)
    is_recent = version.confirmed_at is not None and version.confirmed_at > timezone.now() - max_age
    if not is_recent or version.integrity == IntegrityOutcome.UNKNOWN:
        if not check_version(version.pk, on_progress=on_progress):
            message = f"Another worker is checking the files of {version}."
            return IntegrityResult(IntegrityOutcome.UNKNOWN, message, version.digest_proof)
        version.refresh_from_db()
    return IntegrityResult(version.integrity, version.integrity_message, version.digest_proof)


def check_version(
    pk: int,
    *,
    deployed_to: Sequence[Environment] = (),
    on_progress: Callable[[], None] = lambda: None,
) -> bool:
    """Check a model version and store the result. Return False if another worker is checking it.

    Args:
        deployed_to: The environments that get a finding if the version has changed.
    """
    version = claim_version_check(pk)
    if version is None:
        return False
    try:
        client = connect(version.model.registry)
        name = get_current_model_name(client, version.model)
        if mismatch := find_version_mismatch(client, version, name):
            prompt = (
                client.version(name, version.number) if name and version.model.is_prompt else None
            )
            finish_version_check(
                version,
                mismatch.message,
                problem=mismatch.problem,
                prompt=prompt,
                deployed_to=deployed_to,
            )
            return True
        comparison = _compare(client, version, name, _build_lease_renewer(version, on_progress))
        finish_version_check(
            version,
            comparison.problem,
            problem=VersionProblem.UNREADABLE_FILES if comparison.is_unreadable else None,
            files=comparison,
            is_run_deleted=_is_run_deleted(client, version),
            deployed_to=deployed_to,
        )
    except RegistryError as error:
        abort_version_check(version, error.sentence)
    except LeaseLost:
        return False
    return True


def _compare(
    client: ModelRegistry, version: ModelVersion, name: str, on_progress: Callable[[], None]
) -> FileComparison:
    if version.model.is_prompt:  # it has no files, and find_version_mismatch compared it
        return FileComparison(summary="The text and model configuration match.")
    if not version.digest_proof.covers_files:
        return FileComparison(summary="The registry's metadata matches. No files were compared.")
    location = VersionLocation(
        name, version.number, version.download_uri, version.run_id, version.mlflow_model_id
    )
    try:
        return compare_files(client, location, version, on_progress)
    except RegistryError as error:  # the registry knows the version, but its artifact store fails
        problem = f"Cannot verify the files of {version}. {error.sentence}"
        return FileComparison(
            problem=problem, is_unreadable=True, fingerprints=version.file_fingerprints
        )


def _is_run_deleted(client: ModelRegistry, version: ModelVersion) -> bool | None:
    """Return whether the run that was visible at import is gone, or None if that is unknown."""
    if not version.run_id or not version.run_status:
        return None
    try:
        run = client.runs([version.run_id]).get(version.run_id)
        if run is None and isinstance(client, VersionMeasurementSource):
            client.require_run_access(version.run_id)
    except RegistryError:
        return None
    return run is None or run.is_deleted


def _build_lease_renewer(
    version: ModelVersion, on_progress: Callable[[], None]
) -> Callable[[], None]:
    renewed = time.monotonic()

    def renew() -> None:
        nonlocal renewed
        if time.monotonic() - renewed > _LEASE_RENEWAL_SECONDS:
            renewed = time.monotonic()
            renew_version_check(version)
            on_progress()

    return renew
