"""Re-encrypt subject keys with a new secret, leaving the data that they protect untouched."""

from django.db import transaction

from audit.privacy.models import SubjectKey
from audit.privacy.wrapping import unwrap_key, uses_current_secret, wrap_key


def rewrap_subject_keys() -> int:
    """Rewrap outdated keys with the first secret and return their number.

    Raises:
        WrongPrivacyKey: A key was wrapped with a secret that is not configured.
    """
    keys = SubjectKey.objects.filter(wrapped__isnull=False).order_by("pk")
    return sum(_rewrap_key(subject) for subject in list(keys.values_list("pk", flat=True)))


@transaction.atomic
def _rewrap_key(subject: str) -> int:
    row = SubjectKey.objects.select_for_update().get(pk=subject)
    if row.wrapped is None or uses_current_secret(bytes(row.wrapped)):
        return 0
    rewrapped = wrap_key(subject, unwrap_key(subject, bytes(row.wrapped)))
    return SubjectKey.objects.filter(pk=subject).update(wrapped=rewrapped)
