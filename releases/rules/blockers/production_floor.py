"""Keep automatic requests from deploying a model that production would refuse for its scores."""

from collections.abc import Iterator

from django.urls import reverse

from releases.context.change import ChangeContext
from releases.reasons import Blocker, Reason


def check_production_floor(context: ChangeContext) -> Iterator[Reason]:
    for miss in context.models.missed_floors:
        code, template = (
            Blocker.UNKNOWN_SCORE,
            "It may be below the floor of {environment}. {detail}",
        )
        if miss.has_failed:
            code, template = Blocker.BELOW_FLOOR, "It is below the floor of {environment}. {detail}"
        reason = code(
            template,
            environment=miss.environment,
            detail=miss.outcome.description,
            artifact_version=miss.version.pk,
        ).with_advice()
        page = reverse("releases:new-change-request", args=[context.project.slug])
        yield reason.with_link(f"{page}?again={context.change_request.number}", "Submit manually")
