"""Restore the grants that a 0.6.0 process deletes during a rolling upgrade, because it does not know them."""

from django.db import transaction
from django.db.models import Q

from catalog.db.locking import lock_row
from catalog.grants import sync_grants
from catalog.models import (
    EnvironmentUserObjectPermission,
    Membership,
    Project,
    ProjectUserObjectPermission,
)
from catalog.roles import NARROW_PERMISSIONS
from common.governance import Safeguard, governed


@governed(Safeguard.SYSTEM_ONLY)
def restore_narrow_grants() -> None:
    """0.6.0 deletes all of a project's grants of these permissions at once."""
    memberships = Membership.objects.active().filter(
        Q(user__is_active=True) | Q(team__members__is_active=True),
        role__permissions__overlap=NARROW_PERMISSIONS,
    )
    is_narrow = Q(permission__codename__in=NARROW_PERMISSIONS)
    on_projects = ProjectUserObjectPermission.objects.filter(is_narrow)
    on_environments = EnvironmentUserObjectPermission.objects.filter(is_narrow)
    projects = (
        Project.objects.filter(archived_at=None, pk__in=memberships.values("project"))
        .exclude(pk__in=on_projects.values("content_object"))
        .exclude(pk__in=on_environments.values("content_object__project"))
    )
    for project in projects:
        with transaction.atomic(durable=True):
            sync_grants(lock_row(project))
