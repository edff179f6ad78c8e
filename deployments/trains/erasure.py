"""Erase the reasons that a user gave for rolling back trains."""

from audit.privacy.erasers import ErasureResult
from audit.reading.descriptions import ERASED_PLACEHOLDER
from catalog.models import User
from deployments.trains.models import ReleaseTrain


def erase(user: User) -> ErasureResult:
    """Erase the reasons. Names of trains and templates describe releases and remain."""
    trains = ReleaseTrain.objects.filter(rollback_by=user).exclude(
        rollback_reason=ERASED_PLACEHOLDER
    )
    count = trains.update(rollback_reason=ERASED_PLACEHOLDER)
    return ErasureResult({"reasons for train rollbacks": count})
