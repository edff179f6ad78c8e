"""What the new train page can tell about an environment and a release before they are submitted."""

from collections.abc import Sequence
from dataclasses import replace

from django.db.models import OuterRef, QuerySet, Subquery
from django.utils import timezone

from catalog.models import Environment
from catalog.templatetags.status_styles import StatusStyle, get_status_style
from deployments.status.health import Condition, describe_restrictions
from deployments.trains.suggestions import ReleaseChoices
from releases.calendar.environment_calendar import load_environment_calendars
from releases.models import Pin, Release


def with_pin(environments: QuerySet[Environment]) -> QuerySet[Environment]:
    """Add the annotation that ``load_restrictions`` reads."""
    pins = Pin.objects.active().filter(environment=OuterRef("pk"))
    return environments.annotate(pinned_by=Subquery(pins.values("change_request")))


def load_restrictions(environments: Sequence[Environment]) -> dict[int, list[Condition]]:
    """Return one freeze, lock, closed window and pin at most for each environment. Runs one query.

    The environments come from ``with_pin``.
    """
    now = timezone.now()
    calendars = load_environment_calendars(environments, at=now)
    found = {
        row.pk: describe_restrictions(row, calendars[row.pk], vars(row)["pinned_by"], now)
        for row in environments
    }
    return {pk: list({item.kind: item for item in items}.values()) for pk, items in found.items()}


def describe_release(release: Release, choices: ReleaseChoices) -> StatusStyle:
    """Return the state of the release's open request, or else where the release runs."""
    if request := choices.open_requests.get(release.pk):
        style = get_status_style(request.state)
        return replace(style, label=f"{request.label}: {style.label}")
    if request := choices.in_trains.get(release.pk):
        return StatusStyle("warn", "alert-triangle", f"{request.label}: In another train")
    if choices.deployed == release:
        return StatusStyle("warn", "equal", "Already deployed here")
    if choices.deployed and release.pk < choices.deployed.pk:
        return get_status_style("goes_back")
    if other := choices.elsewhere.get(release.pk):
        return StatusStyle("good", "circle-check", f"Runs in {other.name}")
    return StatusStyle("warn", "alert-triangle", "Runs in no environment")
