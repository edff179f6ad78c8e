"""Set the retention period of a data class."""

from django.db import transaction

from audit.audit_events import PrivacyEvent
from audit.privacy.models import RetentionPeriod
from audit.privacy.retention import RetentionClass, format_retention_period, get_retention_classes
from audit.recording.log_subject import AuditLogSubject
from audit.recording.record import record
from catalog.errors import InvalidInput, NotFound
from catalog.models import User
from catalog.permissions import GlobalPermission, require_global_permission

MIN_RETENTION_DAYS = 30
MAX_RETENTION_DAYS = 36_500


@transaction.atomic(durable=True)
def set_retention(name: str, *, days: int | None, by: User) -> RetentionClass:
    """Set the retention period in days; None retains the data indefinitely.

    Records an audit event only if the period changed.

    Raises:
        NotPermitted: without the global permission ``manage_privacy``.
        NotFound: the data class does not exist.
        InvalidInput: the period is out of range.
    """
    require_global_permission(GlobalPermission.MANAGE_PRIVACY, by)
    current = next(
        (data_class for data_class in get_retention_classes() if data_class.name == name), None
    )
    if current is None:
        raise NotFound(f"Data class {name!r:.60} does not exist.")
    if days is not None and not MIN_RETENTION_DAYS <= days <= MAX_RETENTION_DAYS:
        raise InvalidInput.for_field(
            "days",
            f"Enter {MIN_RETENTION_DAYS} to {MAX_RETENTION_DAYS} days, or leave it empty to "
            "retain the data indefinitely.",
        )
    if days != current.days:
        RetentionPeriod.objects.update_or_create(
            name=name, defaults={"days": days, "changed_by": by}
        )
        record(
            PrivacyEvent.RETENTION_CHANGED,
            subject=AuditLogSubject(),
            by=by,
            name=name,
            title=current.title,
            before=format_retention_period(current.days),
            after=format_retention_period(days),
            days=days,
        )
    return next(data_class for data_class in get_retention_classes() if data_class.name == name)
