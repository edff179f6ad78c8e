"""Review dates of model cards, based on settings.MODEL_CARD_REVIEW_MONTHS."""

import calendar
from datetime import datetime, timedelta
from typing import Final

from django.conf import settings

from catalog.models import RiskTier

FIRST_REVIEW_GRACE_PERIOD: Final = timedelta(days=30)
"""The deadline for a new card's first review."""


def get_review_interval_months(risk_tier: str) -> int:
    """Return the review interval in months. Cards without a risk tier count as high risk."""
    months: int = settings.MODEL_CARD_REVIEW_MONTHS[risk_tier or RiskTier.HIGH.value]
    return months


def get_default_review_date(risk_tier: str, *, after: datetime) -> datetime:
    return _add_months(after, get_review_interval_months(risk_tier))


def _add_months(timestamp: datetime, months: int) -> datetime:
    """Add months, using the last day of the month if the day does not exist."""
    years, month = divmod(timestamp.month - 1 + months, 12)
    year = timestamp.year + years
    day = min(timestamp.day, calendar.monthrange(year, month + 1)[1])
    return timestamp.replace(year=year, month=month + 1, day=day)
