"""Hand-written SQL grants the same access as the querysets."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.access.project_permissions import get_project_permissions
from catalog.access.visible_project import find_project_with_permissions, find_visible_project
from catalog.models import Environment, EnvironmentUserObjectPermission, Project, User
from catalog.models import ProjectUserObjectPermission as Grant
from catalog.permissions import (
    ENVIRONMENT_PERMISSIONS,
    PROJECT_PERMISSIONS,
    ROLE_ONLY_PERMISSIONS,
    has_permission,
    is_administrator,
)
from tests import factories
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.core


@cached_fixture
def people(world):
    """All users, including one whose role expired an hour ago and one who is deactivated."""
    _ = world.project, world.other_project, world.service_account
    factories.person("olga")
    Grant.objects.filter(user__username="vera").update(
        expires_at=timezone.now() - timedelta(hours=1)
    )
    User.objects.filter(username="ines").update(is_active=False)
    return list(User.objects.all())


def test_find_visible_project_matches_queryset(people):
    for user in (user for user in people if user.is_active):
        for project in Project.objects.all():
            visible = Project.objects.visible_to(user).filter(pk=project.pk).exists()
            assert (find_visible_project(project.slug, caller=user) is not None) == visible, user


def test_has_permission_matches_grants(people):
    for user in (user for user in people if user.is_active and not is_administrator(user)):
        for project in Project.objects.all():
            for permission in PROJECT_PERMISSIONS:
                permissions = Grant.objects.granted_to(user, permission.codename)
                expected = permissions.filter(content_object=project).exists()
                assert has_permission(user, permission, project) == expected, (user, permission)
        for environment in Environment.objects.all():
            for permission in ENVIRONMENT_PERMISSIONS:
                permissions = EnvironmentUserObjectPermission.objects.granted_to(
                    user, permission.codename
                )
                expected = permissions.filter(content_object=environment).exists()
                assert has_permission(user, permission, environment) == expected, (user, permission)


def test_deactivated_user_has_no_permissions_with_stale_user_object(people):
    stale = next(user for user in people if user.username == "ines")
    stale.is_active = True
    project = Project.objects.get(slug="payments")
    assert not any(has_permission(stale, permission, project) for permission in PROJECT_PERMISSIONS)


def test_project_permissions_match_has_permission(people):
    for user in (user for user in people if user.is_active):
        for project in Project.objects.all():
            permissions = get_project_permissions(project, user)
            for permission in PROJECT_PERMISSIONS - ROLE_ONLY_PERMISSIONS:
                assert permissions.has(permission) == has_permission(user, permission, project), (
                    user,
                    permission,
                )
            for environment in project.environments.all():
                for permission in ENVIRONMENT_PERMISSIONS:
                    expected = has_permission(user, permission, environment)
                    assert permissions.has(permission, environment.pk) == expected, (
                        user,
                        permission,
                    )


def test_find_project_with_permissions_matches_separate_lookups(people):
    for user in (user for user in people if user.is_active):
        for project in Project.objects.all():
            result = find_project_with_permissions(project.slug, caller=user)
            visible = Project.objects.visible_to(user).filter(pk=project.pk).exists()
            assert result == (
                (project, get_project_permissions(project, user)) if visible else None
            )


def test_visible_projects_are_those_with_a_live_view_permission(people):
    for user in (user for user in people if not user.is_superuser):
        grants = Grant.objects.granted_to(user, "view_project")
        expected = {grant.content_object for grant in grants}
        assert set(Project.objects.visible_to(user)) == expected, user


def test_deactivated_user_sees_no_project_with_a_stale_user_object(people):
    stale = next(user for user in people if user.username == "ines")
    stale.is_active = True
    assert not Project.objects.visible_to(stale).exists()
    assert find_visible_project("payments", caller=stale) is None
