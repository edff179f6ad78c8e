"""``has_global_permission`` agrees with Django's ``has_perm``."""

import pytest
from django.contrib.auth.models import Group, Permission

from catalog.models import User
from catalog.permissions import GlobalPermission, has_global_permission
from tests import factories

pytestmark = [pytest.mark.core, pytest.mark.django_db]


@pytest.mark.parametrize(("is_active", "count"), [(True, 2), (False, 0)])
def test_own_and_group_permissions_take_one_query(is_active, count, django_assert_max_num_queries):
    rows = {
        row.codename: row for row in Permission.objects.filter(content_type__app_label="catalog")
    }
    user, other = factories.person("priya"), factories.person("tom")
    for person, own, shared in (
        (user, "edit_policies", "manage_privacy"),
        (other, "manage_people", "add_project"),
    ):
        person.user_permissions.add(rows[own])
        group = Group.objects.create(name=shared)
        group.permissions.add(rows[shared])
        person.groups.add(group)
    User.objects.filter(pk=user.pk).update(is_active=is_active)
    user = User.objects.get(pk=user.pk)

    with django_assert_max_num_queries(1):
        granted = {each for each in GlobalPermission if has_global_permission(user, each)}

    assert granted == {each for each in GlobalPermission if user.has_perm(each.value)}
    assert len(granted) == count
