"""Absences, and delegates who have the absent user's role for the same period."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.end_absence import end_absence
from catalog.actions.end_membership import end_membership
from catalog.actions.sync_delegations import sync_all_delegations
from catalog.errors import AlreadyExists, InvalidInput, InvalidState, NotPermitted
from catalog.models import Absence, Membership, User
from catalog.permissions import Permission, has_permission
from tests import factories


def day(number):
    return timezone.now() + timedelta(days=number)


@pytest.fixture
def payments(cached_payments):
    return cached_payments


@pytest.fixture
def staging(payments):
    return payments.environments.get(name="staging")


def make_absence(username="sofia", begins=-1, ends=7):
    person = factories.person(username)
    return create_absence(person, starts_at=day(begins), ends_at=day(ends), by=person)


def get_membership(username, payments):
    return Membership.objects.get(project=payments, user__username=username, ended_at=None)


def add_delegate(absence, payments, delegate="vera", by="oskar"):
    return assign_delegate(
        absence,
        get_membership(absence.person.username, payments),
        person=factories.person(delegate),
        by=factories.person(by),
    )


def test_delegate_has_role_only_during_absence(payments, staging):
    absence, vera = make_absence(begins=1), factories.person("vera")
    add_delegate(absence, payments)
    assert sync_all_delegations() == 0
    assert not has_permission(vera, Permission.APPROVE_CHANGE, staging)
    Absence.objects.update(starts_at=day(-1))
    assert sync_all_delegations() == 1
    assert has_permission(vera, Permission.APPROVE_CHANGE, staging)
    membership = Membership.objects.get(user=vera, role__slug="security")
    assert membership.expires_at == absence.ends_at
    assert sync_all_delegations() == 0
    end_absence(absence, by=absence.person)
    assert not has_permission(vera, Permission.APPROVE_CHANGE, staging)


def test_delegated_role_has_same_scope_and_ends_with_original(payments, staging):
    production = payments.environments.get(name="production")
    get_membership("sofia", payments).environments.set([staging])
    add_delegate(make_absence(), payments)
    vera = factories.person("vera")
    assert has_permission(vera, Permission.APPROVE_CHANGE, staging)
    assert not has_permission(vera, Permission.APPROVE_CHANGE, production)
    end_membership(get_membership("sofia", payments), by=factories.admin())
    assert sync_all_delegations() == 0
    assert not has_permission(vera, Permission.APPROVE_CHANGE, staging)


@pytest.mark.parametrize("begins", [-1, 1], ids=["current", "upcoming"])
@pytest.mark.parametrize("by_earlier_version", [False, True])
def test_delegate_of_a_deactivated_user_has_no_role(payments, staging, begins, by_earlier_version):
    absence = make_absence(begins=begins)
    add_delegate(absence, payments)
    Absence.objects.update(starts_at=day(-1))
    if by_earlier_version:
        User.objects.filter(pk=absence.person_id).update(is_active=False)
        sync_all_delegations()
    else:
        deactivate_user(absence.person, by=factories.admin())
        assert not Absence.objects.current_or_upcoming().exists()
    assert not has_permission(factories.person("vera"), Permission.APPROVE_CHANGE, staging)
    assert sync_all_delegations() == 0


def test_assigning_delegate_requires_manage_members_and_excludes_self(payments):
    absence = make_absence()
    with pytest.raises(NotPermitted):
        add_delegate(absence, payments, by="sofia")
    with pytest.raises(NotPermitted, match="cannot assign yourself as a delegate"):
        add_delegate(absence, payments, delegate="oskar")


def test_invalid_delegate_is_rejected(payments):
    absence = make_absence()
    with pytest.raises(InvalidInput):
        add_delegate(absence, payments, delegate="sofia")
    with pytest.raises(InvalidInput):
        assign_delegate(
            absence,
            get_membership("tom", payments),
            person=factories.person("vera"),
            by=factories.person("oskar"),
        )
    factories.member("rashid", payments, "security")
    with pytest.raises(AlreadyExists):
        add_delegate(absence, payments, delegate="rashid")
    add_delegate(absence, payments)
    with pytest.raises(AlreadyExists):
        add_delegate(absence, payments, delegate="ines")
    end_absence(absence, by=absence.person)
    with pytest.raises(InvalidState):
        add_delegate(absence, payments)
    with pytest.raises(InvalidState):
        end_absence(absence, by=absence.person)


@pytest.mark.parametrize(("begins", "ends"), [(2, 1), (-9, -2), (1, 400)])
def test_absence_must_end_after_start_and_within_a_year(payments, begins, ends):
    with pytest.raises(InvalidInput):
        make_absence(begins=begins, ends=ends)


def test_absence_cannot_overlap_or_be_created_by_another_user(payments):
    make_absence()
    with pytest.raises(InvalidInput, match="overlaps an existing absence"):
        make_absence(begins=3, ends=9)
    tom = factories.person("tom")
    with pytest.raises(NotPermitted):
        create_absence(tom, starts_at=day(0), ends_at=day(1), by=factories.person("sofia"))
