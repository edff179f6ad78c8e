"""Open the automatic request for one version of a subscribed model."""

from functools import partial
from itertools import takewhile

from django.db import transaction

from catalog.errors import InvalidState
from catalog.models import Environment, Project, get_system_user
from common.db.nesting import call_nested
from common.governance import Safeguard, governed
from models_registry.models import ModelVersion
from releases.actions.release_version import release_version
from releases.actions.submit_automatically import RequestCause, open_automatic_request
from releases.errors import IncompatibleModel
from releases.model_review.compatibility import explain_incompatible
from releases.models import ChangeRequest


def list_automatic_path(project: Project) -> list[Environment]:
    """Return the first environment, and those that a request there is promoted to automatically."""
    environments = list(project.environments.in_use().order_by("position"))
    return environments[:1] + list(takewhile(lambda row: row.auto_promote, environments[1:]))


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic
def request_model_version(
    version: ModelVersion, path: list[Environment], *, reason: str
) -> ChangeRequest:
    """Request it in the first environment of the path, which the caller has locked.

    Raises:
        DomainError: it must not be requested automatically. Nothing was written.
    """
    if not (path and version.artifact_version):
        raise InvalidState("The project has no environment.")
    if message := explain_incompatible([version], path).get(version.pk):
        raise IncompatibleModel(message, version.pk)
    release = call_nested(partial(release_version, version.artifact_version, by=get_system_user()))
    return open_automatic_request(release, path[0], RequestCause(), reason=reason)
