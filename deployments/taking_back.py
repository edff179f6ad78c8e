"""Submit an automatic rollback request after failed verification, if the policy enables it.

It is an ordinary rollback: the policy decides who approves it, a freeze blocks it, and it pins the
environment.
"""

from catalog.errors import AlreadyExists, DomainError, WrongMoment
from catalog.models import the_portal
from deployments.actions.no_way_back import no_way_back
from deployments.models import Deployment
from deployments.rolling_back import release_of_now
from releases.actions.submit import submit
from releases.models import ChangeKind, ChangeRequest, Release


def take_back_what_failed(deployment_id: int) -> None:
    """Submit a rollback request to the approved release. Idempotent."""
    due = Deployment.objects.filter(is_to_take_back=True)
    related = ("change_request__release", "environment__project")
    deployment = due.select_related(*related).filter(pk=deployment_id).first()
    if deployment is None:
        return
    failed, environment = deployment.change_request, deployment.environment
    try:
        if not ChangeRequest.objects.arrived_since(failed).exists():
            submit(
                _release_before(failed),
                environment,
                kind=ChangeKind.ROLLBACK,
                reason=f"{failed.label} was rolled back automatically. {deployment.reason}"[:4000],
                takes_back=failed,
                by=the_portal(),
            )
    except AlreadyExists:
        pass  # a user or an earlier worker already submitted it
    except DomainError as error:
        no_way_back(deployment_id, why=error.sentence)
    due.filter(pk=deployment_id).update(is_to_take_back=False)


def _release_before(failed: ChangeRequest) -> Release:
    """Return the release to roll back to.

    Raises:
        InvalidState: there is none, or it has the same content as the failed release.
    """
    items = failed.release.items.values_list("artifact_version__artifact__name", flat=True)
    release = release_of_now(failed.environment, set(items))
    if release.content_digest == failed.release.content_digest:
        raise WrongMoment(f"The previous release, {release.version}, has the same content.")
    return release
