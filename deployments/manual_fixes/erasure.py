"""Erase what a user wrote about manual fixes."""

from audit.privacy.erasers import ErasureResult
from audit.reading.descriptions import ERASED_PLACEHOLDER
from catalog.models import User
from deployments.manual_fixes.models import ManualFix


def erase(user: User) -> ErasureResult:
    recorded = ManualFix.objects.filter(recorded_by=user).exclude(reason=ERASED_PLACEHOLDER)
    reviewed = ManualFix.objects.filter(reviewed_by=user).exclude(notes=ERASED_PLACEHOLDER)
    return ErasureResult(
        {
            "reasons for manual fixes": recorded.update(reason=ERASED_PLACEHOLDER),
            "notes in reviews of manual fixes": reviewed.update(notes=ERASED_PLACEHOLDER),
        }
    )
