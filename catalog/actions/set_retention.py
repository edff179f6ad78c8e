"""Set the retention period of a data class."""

from django.db import transaction

from audit.audit_events import PrivacyEvent
from audit.privacy.models import RetentionPeriod
from audit.privacy.retention import RetentionClass, in_words, retention_classes
from audit.record import record
from audit.the_log import TheLog
from catalog.errors import InvalidInput, NotFound
from catalog.models import User
from catalog.permissions import PortalPermission, require_portal

SHORTEST = 30
LONGEST = 36_500


@transaction.atomic(durable=True)
def set_retention(name: str, *, days: int | None, by: User) -> RetentionClass:
    """Set the retention period in days; None retains the data indefinitely.

    Records an audit event only if the period changed.

    Raises:
        NotPermitted: without the global permission ``manage_privacy``.
        NotFound: the data class does not exist.
        InvalidInput: the period is out of range.
    """
    require_portal(PortalPermission.MANAGE_PRIVACY, by)
    current = next(
        (data_class for data_class in retention_classes() if data_class.name == name), None
    )
    if current is None:
        raise NotFound(f"Data class {name!r:.60} does not exist.")
    if days is not None and not SHORTEST <= days <= LONGEST:
        raise InvalidInput.of(
            "days",
            f"Enter {SHORTEST} to {LONGEST} days, or leave it empty to retain the data indefinitely.",
        )
    if days != current.days:
        RetentionPeriod.objects.update_or_create(
            name=name, defaults={"days": days, "changed_by": by}
        )
        record(
            PrivacyEvent.RETENTION_CHANGED,
            subject=TheLog(),
            by=by,
            name=name,
            title=current.title.lower(),
            before=in_words(current.days),
            after=in_words(days),
            days=days,
        )
    return next(data_class for data_class in retention_classes() if data_class.name == name)
