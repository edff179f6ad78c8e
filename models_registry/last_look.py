"""Pre-deployment check that models in MLflow still match the approved versions."""

import time
from collections.abc import Callable, Iterable
from datetime import timedelta
from typing import Final

from django.utils import timezone

from common.leases import LeaseLost
from models_registry.actions.confirm_version import (
    claim_look,
    give_up_look,
    renew_look,
    settle_look,
)
from models_registry.clients.port import ModelRegistry, RegistryError, StoredVersion
from models_registry.digesting import digest_of_files, read_files
from models_registry.identity import difference, name_now
from models_registry.models import DigestBasis, ModelVersion
from models_registry.models.version import UNREADABLE_FILES
from models_registry.work import RENEW_SECONDS, connect

FRESH: Final = timedelta(minutes=1)
"""A result newer than this is reused."""


def confirm(versions: Iterable[ModelVersion]) -> bool:
    """Check each version without a recent result. Return False if another worker is checking one.

    Does not raise if MLflow is unavailable. The caller decides whether the last result is recent
    enough.
    """
    return all(_confirm(version) for version in versions)


def _confirm(version: ModelVersion) -> bool:
    confirmed_at = version.confirmed_at
    if confirmed_at is not None and confirmed_at > timezone.now() - FRESH:
        return True
    claimed = claim_look(version.pk)
    if claimed is None:
        return False
    try:
        settle_look(claimed, _look(connect(claimed.model.registry), claimed))
    except RegistryError:
        give_up_look(claimed)
    except LeaseLost:
        return False
    return True


def _look(client: ModelRegistry, version: ModelVersion) -> str:
    name = name_now(client, version.model)
    return difference(client, version, name) or _other_files(client, version, name)


def _other_files(client: ModelRegistry, version: ModelVersion, name: str) -> str:
    """Recompute the file digest, because MLflow does not notice overwritten or deleted files."""
    if version.digest_basis != DigestBasis.FILES or version.artifact_version is None:
        return ""
    location = StoredVersion(
        name, version.number, version.download_uri, version.run_id, version.mlflow_model_id
    )
    try:
        scan = read_files(client, location, tell=_renewing(version))
    except RegistryError as error:  # MLflow knows the version, but its artifact store fails
        return f"{UNREADABLE_FILES} {version}. {error.sentence}"
    if (files := scan.files) is None:
        return f"{UNREADABLE_FILES} {version}. {scan.sentence}"
    if digest_of_files(files) == version.artifact_version.digest:
        return ""
    return (
        f"The files of {version} were changed since it was taken in: their digest is "
        f"{digest_of_files(files)}, and {version.artifact_version.digest} was approved."
    )


def _renewing(version: ModelVersion) -> Callable[[], None]:
    renewed = time.monotonic()

    def renew() -> None:
        nonlocal renewed
        if time.monotonic() - renewed > RENEW_SECONDS:
            renewed = time.monotonic()
            renew_look(version)

    return renew
