"""Cached fixtures are fresh for each test, and invisible to tests that do not request them."""

import pytest
from django.db import connection

from audit.models import Event
from catalog.actions.create_project import create_project
from catalog.models import Project
from tests import factories
from tests.support import cached_fixtures


@pytest.mark.parametrize("time", ["first", "second"])
def test_changes_are_rolled_back_between_tests(kept_payments, time):
    assert kept_payments.name == "Payments"
    assert Project.objects.count() == 1
    events = Event.objects.count()
    Project.objects.update(name="Changed")
    create_project(slug="other", name="Other", risk_tier="low", by=factories.admin())
    assert Event.objects.count() == events + 1


@pytest.mark.django_db
def test_database_is_empty_without_fixture():
    assert not Project.objects.exists()


def test_fixture_is_created_once_for_several_tests(kept_payments, request, monkeypatch):
    calls = []
    monkeypatch.setattr(cached_fixtures, "run_factory", calls.append)
    cache = cached_fixtures.FixtureCache()
    cache.prepare(request.node)
    cache.prepare(request.node)
    cache.discard()
    assert calls == ["kept_payments"]


@pytest.mark.parametrize("time", ["first", "second"])
def test_closed_connection_does_not_affect_next_test(kept_payments, time):
    assert Project.objects.count() == 1
    connection.close()


def test_transactional_test_does_not_use_open_transaction(transactional_db, kept_payments):
    assert cached_fixtures.fixture_cache.name == ""
    assert kept_payments.name == "Payments"


@pytest.mark.parametrize("time", ["first", "second", "third"])
def test_committed_changes_are_reset_between_tests(transactional_db, kept_payments, time):
    assert list(Project.objects.values_list("pk", "name")) == [(1, "Payments")]
    events = Event.objects.count()
    other = create_project(slug="other", name="Other", risk_tier="low", by=factories.admin())
    assert other.pk == 2
    assert Event.objects.latest("pk").pk == events + 1


@pytest.mark.django_db(transaction=True)
def test_cached_rows_are_never_left_committed():
    assert not Project.objects.exists()
