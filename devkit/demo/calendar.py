"""Demo deployment restrictions, scheduled so that they do not block users who try the demo."""

from datetime import timedelta

from django.utils import timezone

from catalog.models import Project, Tier, User
from releases.actions.create_period import create_calendar_period
from releases.models import PeriodKind


def schedule_restrictions(payments: Project, credit: Project, *, by: User) -> None:
    """Schedule a freeze for payments and a daily change window for credit scoring."""
    now = timezone.now().replace(minute=0, second=0)
    freeze_start = now + timedelta(days=6)
    create_calendar_period(
        PeriodKind.FREEZE,
        name="Ledger audit",
        reason="Finance is auditing the ledger. No changes are allowed during the audit.",
        starts_at=freeze_start,
        ends_at=freeze_start + timedelta(days=2),
        projects=[payments],
        tiers=[Tier.PRODUCTION],
        allows=["rollback", "emergency"],
        by=by,
    )
    create_calendar_period(
        PeriodKind.WINDOW,
        name="Outside the nightly batch",
        reason="The nightly batch scores all open applications and takes four hours.",
        starts_at=now,
        ends_at=now + timedelta(hours=20),
        recurrence="FREQ=DAILY",
        time_zone="Europe/Berlin",
        projects=[credit],
        tiers=[Tier.PRODUCTION],
        by=by,
    )
