"""Pre-deployment check that models in their registries still match the approved versions."""

from collections.abc import Iterable

from django.utils import timezone

from models_registry.integrity.check import MAX_RESULT_AGE, check_version
from models_registry.models import ModelVersion


def verify_model_versions(versions: Iterable[ModelVersion]) -> bool:
    """Check each version without a recent result. Return False if another worker is checking one.

    Does not raise if the registry is unavailable. The caller decides whether the last result is
    recent enough.
    """
    return all(is_recently_verified(version) or check_version(version.pk) for version in versions)


def is_recently_verified(version: ModelVersion) -> bool:
    confirmed_at = version.confirmed_at
    return confirmed_at is not None and confirmed_at > timezone.now() - MAX_RESULT_AGE
