"""Keep automatic requests from deploying a model below production's floor, or one that breaks its callers."""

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
        yield _link_manual_request(context, reason)


def check_signatures(context: ChangeContext) -> Iterator[Reason]:
    """It was compatible when it was requested, but a rollback or another deployment has changed that."""
    models, request = context.models, context.change_request
    if not (models.incompatible and models.is_unattended and request.is_before_deployment):
        return
    for version, deployed, change in models.incompatible:
        reason = Blocker.INCOMPATIBLE_SIGNATURE(
            "The signature of {version} is incompatible with that of the deployed {deployed}: {change}.",
            version=version,
            deployed=deployed,
            change=change.description,
            artifact_version=version.pk,
        ).with_advice()
        yield _link_manual_request(context, reason)


def _link_manual_request(context: ChangeContext, reason: Reason) -> Reason:
    page = reverse("releases:new-change-request", args=[context.project.slug])
    return reason.with_link(f"{page}?again={context.change_request.number}", "Submit manually")
