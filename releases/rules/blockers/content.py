"""Content that must not be deployed: quarantined, deleted, retired, or older than the deployed version."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC

from django.urls import reverse

from models_registry.clients.base import NoModelAtSource
from models_registry.models.problems import VersionProblem
from releases.context.change import ChangeContext
from releases.models import ChangeKind
from releases.policy.review import ReviewProgress
from releases.quarantine.lookup import get_active_quarantines
from releases.reasons import Blocker, Reason


def check_quarantines(context: ChangeContext) -> Iterator[Reason]:
    for match in get_active_quarantines(context.quarantines):
        row = match.bar
        reason = Blocker.QUARANTINED(
            "{subject}: {quote}", subject=match.log_message, quote=row.reason, quarantine=row.pk
        ).with_link(reverse("portal:bars"), "View quarantines")
        yield replace(reason, user_ids=(row.barred_by_id,), audit_text=f"{match.log_message}.")


def check_registry_records(context: ChangeContext) -> Iterator[Reason]:
    requested, code = {version.pk for version in context.versions}, Blocker.MODEL_UNAVAILABLE
    for row in (row for pk, row in context.models.records.items() if pk in requested):
        if row.has_problem(VersionProblem.UNREADABLE_FILES):
            yield code("{problem}", problem=row.mismatch).with_advice(
                "Check the registry's credentials and its file storage. Gatehouse tries again "
                "automatically. If the files are lost, use another version."
            )
        elif row.mismatch:
            yield _advise_replacement(context, code("{problem}", problem=row.mismatch))
        elif row.gone_at is not None:
            reason = code(
                "{version} was deleted in {registry} on {date}.",
                version=row,
                registry=row.model.registry.product.label,
                date=f"{row.gone_at:%Y-%m-%d}",
            )
            yield _advise_replacement(context, reason)
        elif row.has_problem(VersionProblem.NO_MODEL_AT_SOURCE):
            reason = code("{version}: {problem}", version=row, problem=NoModelAtSource.MESSAGE)
            yield reason.with_advice(NoModelAtSource.HINT)


def _advise_replacement(context: ChangeContext, reason: Reason) -> Reason:
    reason = reason.with_advice()
    if context.change_request.kind == ChangeKind.ROLLBACK:
        advice = "Roll back to a version that exists in the registry."
        return replace(reason, advice=advice, audit_text=reason.text)
    url = reverse("releases:new-release", args=[context.project.slug])
    return reason.with_link(url, "Create release")


def check_end_of_life(context: ChangeContext) -> Iterator[Reason]:
    for version, day in context.models.end_of_life_dates:
        if day <= context.at.astimezone(UTC).date():
            yield Blocker.MODEL_END_OF_LIFE(
                "The hosted model {version} reached its end of life on {date}.",
                version=version,
                date=day,
            ).with_advice()


def check_retirement(context: ChangeContext) -> Iterator[Reason]:
    """Block a retired model, unless it is already deployed.

    A rollback stays possible for recovery, and an import only describes the live state. A finding then
    reports the model.
    """
    is_exempt = context.restored or context.change_request.imported
    for version, model in () if is_exempt else context.models.retired:
        yield Blocker.MODEL_RETIRED(
            "{version} cannot be promoted, because the model {model} is retired.",
            version=version,
            model=model.name,
        ).with_advice()


def check_unreviewed_downgrades(context: ChangeContext, review: ReviewProgress) -> Iterator[Reason]:
    """Block a request that needs no approval if it would revert a version deployed after its submission."""
    if context.policy is None or review.rules:
        return
    for step in context.steps:
        for deployed in step.undone:
            if deployed.number == context.change_request.undoes_id:
                continue
            if deployed.since is not None and deployed.since > context.change_request.requested_at:
                yield Blocker.UNREVIEWED_DOWNGRADE(
                    "{deployed} was deployed to {environment} after this request was submitted, and the "
                    "older {version} would replace it.",
                    deployed=deployed.version,
                    environment=context.environment.name,
                    version=step.to,
                ).with_advice()
