"""Who is away says so, and a deputy has their role for exactly as long."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.actions.end_absence import end_absence
from catalog.actions.end_membership import end_membership
from catalog.actions.sync_delegations import sync_all_delegations
from catalog.errors import AlreadyExists, InvalidInput, InvalidState, NotPermitted
from catalog.models import Absence, Membership
from catalog.permissions import Permission, has_permission
from tests import factories


def day(number):
    return timezone.now() + timedelta(days=number)


@pytest.fixture
def payments(kept_payments):
    return kept_payments


@pytest.fixture
def staging(payments):
    return payments.environments.get(name="staging")


def away(username="sofia", begins=-1, ends=7):
    person = factories.person(username)
    return create_absence(person, starts_at=day(begins), ends_at=day(ends), by=person)


def role_of(username, payments):
    return Membership.objects.get(project=payments, user__username=username, ended_at=None)


def named(absence, payments, deputy="vera", by="oskar"):
    return assign_delegate(
        absence,
        role_of(absence.person.username, payments),
        person=factories.person(deputy),
        by=factories.person(by),
    )


def test_a_deputy_has_the_role_from_the_beginning_to_the_end(payments, staging):
    absence, vera = away(begins=1), factories.person("vera")
    named(absence, payments)
    assert sync_all_delegations() == 0
    assert not has_permission(vera, Permission.APPROVE_CHANGE, staging)
    Absence.objects.update(starts_at=day(-1))
    assert sync_all_delegations() == 1
    assert has_permission(vera, Permission.APPROVE_CHANGE, staging)
    given = Membership.objects.get(user=vera, role__slug="security")
    assert given.expires_at == absence.ends_at
    assert sync_all_delegations() == 0
    end_absence(absence, by=absence.person)
    assert not has_permission(vera, Permission.APPROVE_CHANGE, staging)


def test_a_deputy_s_role_reaches_no_further_and_ends_with_the_one_it_stands_for(payments, staging):
    production = payments.environments.get(name="production")
    role_of("sofia", payments).environments.set([staging])
    named(away(), payments)
    vera = factories.person("vera")
    assert has_permission(vera, Permission.APPROVE_CHANGE, staging)
    assert not has_permission(vera, Permission.APPROVE_CHANGE, production)
    end_membership(role_of("sofia", payments), by=factories.admin())
    assert sync_all_delegations() == 1
    assert not has_permission(vera, Permission.APPROVE_CHANGE, staging)


def test_only_who_gives_roles_names_a_deputy_and_never_themselves(payments):
    absence = away()
    with pytest.raises(NotPermitted):
        named(absence, payments, by="sofia")
    with pytest.raises(NotPermitted, match="may not name yourself"):
        named(absence, payments, deputy="oskar")


def test_a_deputy_who_makes_no_sense_is_refused(payments):
    absence = away()
    with pytest.raises(InvalidInput):
        named(absence, payments, deputy="sofia")
    with pytest.raises(InvalidInput):
        assign_delegate(
            absence,
            role_of("tom", payments),
            person=factories.person("vera"),
            by=factories.person("oskar"),
        )
    factories.member("rashid", payments, "security")
    with pytest.raises(AlreadyExists):
        named(absence, payments, deputy="rashid")
    named(absence, payments)
    with pytest.raises(AlreadyExists):
        named(absence, payments, deputy="ines")
    end_absence(absence, by=absence.person)
    with pytest.raises(InvalidState):
        named(absence, payments)
    with pytest.raises(InvalidState):
        end_absence(absence, by=absence.person)


@pytest.mark.parametrize(("begins", "ends"), [(2, 1), (-9, -2), (1, 400)])
def test_an_absence_ends_after_it_begins_and_within_a_year(payments, begins, ends):
    with pytest.raises(InvalidInput):
        away(begins=begins, ends=ends)


def test_two_absences_do_not_overlap_and_nobody_is_sent_away_by_others(payments):
    away()
    with pytest.raises(InvalidInput, match="already"):
        away(begins=3, ends=9)
    tom = factories.person("tom")
    with pytest.raises(NotPermitted):
        create_absence(tom, starts_at=day(0), ends_at=day(1), by=factories.person("sofia"))
