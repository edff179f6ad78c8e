"""Report exposed secrets to administrators, who revoke them."""

from django.apps import apps
from django.db import transaction

from audit.recording.record import record
from catalog.errors import NotFound
from catalog.models import ProjectUserObjectPermission, User, get_system_user
from catalog.permissions import Permission, is_administrator
from catalog.secrets.audit_events import SecretEvent
from catalog.secrets.exposed.search import save_exposed_names
from catalog.secrets.models import ExposedSecret, ExposedSecretQuerySet, ExposureState
from common.governance import Safeguard, governed


def get_exposures_to_resolve(user: User) -> ExposedSecretQuerySet:
    """Return the open exposures of the projects that the user administers."""
    if is_administrator(user):
        return ExposedSecret.objects.open()
    grants = ProjectUserObjectPermission.objects.with_permission(Permission.MANAGE_PROJECT.codename)
    projects = grants.filter(user=user).values("content_object")
    return ExposedSecret.objects.open().filter(project__in=projects)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def report_exposed_secrets() -> None:
    """Record each exposure once. The previous version can add more during a rolling upgrade."""
    save_exposed_names(apps)
    for exposed in ExposedSecret.objects.select_for_update().filter(state=ExposureState.NEW):
        exposed.state = ExposureState.REPORTED
        exposed.save(update_fields=["state"])
        record(SecretEvent.EXPOSED, subject=exposed, by=get_system_user())


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def resolve_exposure(pk: int, *, is_token: bool, by: User) -> ExposedSecret:
    """Record that the token was revoked, or that it is a real name and can be displayed.

    Raises:
        NotFound: it is resolved, or the user does not administer its project.
    """
    exposed = get_exposures_to_resolve(by).select_for_update().filter(pk=pk).first()
    if exposed is None:
        raise NotFound("This exposed token does not exist or is already resolved.")
    exposed.state = ExposureState.REVOKED if is_token else ExposureState.NOT_A_TOKEN
    exposed.save(update_fields=["state"])
    record(
        SecretEvent.EXPOSURE_RESOLVED,
        subject=exposed,
        by=by,
        resolution=exposed.get_state_display(),
    )
    return exposed
