"""Only a rollback may change what Gatehouse added to a release."""

from collections.abc import Iterator

from django.urls import reverse

from releases.context.change import ChangeContext
from releases.history.additions import lacks_chart
from releases.models import ChangeKind
from releases.reasons import Blocker, Reason


def check_composed_release(context: ChangeContext) -> Iterator[Reason]:
    release, environment = context.release, context.environment
    if release.composed_for_id is None:
        yield from _check_missing_chart(context)
        return
    if release.composed_for_id != environment.pk:
        yield Blocker.COMPOSED_RELEASE(
            "Gatehouse composed release {release} for another environment.", release=release
        ).with_advice(f"Create a release with the versions that {environment.name} needs.")
    elif context.change_request.kind != ChangeKind.ROLLBACK:
        added = {
            row.artifact_version_id for row in context.items if row.source_id != release.base_id
        }
        if release.base_id:
            yield from _check_additions(context, added)
        elif added - {row.version_id for row in context.past.deployments.current_items.values()}:
            yield Blocker.COMPOSED_RELEASE(
                "Release {release} restores an earlier state.", release=release
            ).with_advice()


def _check_additions(context: ChangeContext, added: set[int]) -> Iterator[Reason]:
    needed = context.target.needed_additions
    if added == {item.version_id for item in needed}:
        if number := context.target.request_ahead:
            yield Blocker.PENDING_ADDITIONS(
                "CR-{change_request} is about to deploy another chart or image. This request is "
                "submitted again afterward, so it needs no approval yet.",
                change_request=number,
            )
        return
    if not needed and context.past.deployments.current is None:
        yield Blocker.OUTDATED_ADDITIONS(
            "This request needs the chart of an import that is not deployed to {environment} yet.",
            environment=context.environment.name,
        ).with_advice("Complete the import of the live state. This request then continues.")
        return
    newer = sorted(item.label for item in needed if item.version_id not in added)
    reason = Blocker.OUTDATED_ADDITIONS(
        "This request would undo the deployment of {versions} to {environment}.",
        versions=", ".join(newer) or "another release",
        environment=context.environment.name,
    ).with_advice(f"Submit {context.sources[0]} again to deploy it with the deployed versions.")
    if breaking := [row for row in context.models.signature_changes if row.change.is_incompatible]:
        yield reason.with_advice(
            f"The signature of {breaking[0].version} is incompatible with that of the deployed "
            f"{breaking[0].deployed}. Ship it in one release with the image that calls it."
        )
        return
    yield _link_resubmission(context, reason)


def _check_missing_chart(context: ChangeContext) -> Iterator[Reason]:
    request = context.change_request
    if request.kind == ChangeKind.ROLLBACK or request.imported:
        return
    if (
        lacks_chart(context.versions, context.target.description)
        and context.target.needed_additions
    ):
        reason = Blocker.OUTDATED_ADDITIONS(
            "This request was submitted before {environment} had a chart.",
            environment=context.environment.name,
        ).with_advice(f"Submit {context.release} again to deploy it with the deployed chart.")
        yield _link_resubmission(context, reason)


def _link_resubmission(context: ChangeContext, reason: Reason) -> Reason:
    page = reverse("releases:new-change-request", args=[context.project.slug])
    return reason.with_link(f"{page}?again={context.change_request.number}", "Submit again")
