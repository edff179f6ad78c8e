"""Cached fixtures are fresh for each test, and invisible to tests that do not request them."""

import pytest
from django.db import connection

from audit.models import Event
from catalog.actions.create_project import create_project
from catalog.models import Project
from tests import factories
from tests.support.cached_fixtures import cached_fixture, fixture_cache, has_shared_fixtures

calls = []


@pytest.mark.parametrize("time", ["first", "second"])
def test_changes_are_rolled_back_between_tests(cached_payments, time):
    assert cached_payments.name == "Payments"
    assert Project.objects.count() == 1
    events = Event.objects.count()
    Project.objects.update(name="Changed")
    create_project(slug="other", name="Other", risk_tier="low", by=factories.admin())
    assert Event.objects.count() == events + 1


@pytest.mark.django_db
def test_database_is_empty_without_fixture():
    assert not Project.objects.exists()


@cached_fixture
def lending(cached_payments):
    calls.append("lending")
    cached_payments.sibling = factories.project("lending")
    return cached_payments.sibling


def test_fixture_is_created_once_for_a_file_however_long_it_runs(lending, request):
    fixture_cache.layers[-1].created_at = float("-inf")
    calls.clear()
    fixture_cache.prepare(request.node)
    assert calls == []
    fixture_cache.layers[-1].created_at = fixture_cache.layers[0].created_at


@pytest.mark.parametrize("time", ["first", "second"])
def test_fixture_builds_on_another(lending, cached_payments, time):
    assert cached_payments.sibling is lending
    assert lending.name == "Lending"
    assert Project.objects.count() == 2
    lending.name = "Changed"


def test_fixture_is_invisible_to_tests_of_its_base(cached_payments):
    assert Project.objects.count() == 1
    assert not hasattr(cached_payments, "sibling")


@pytest.mark.parametrize("time", ["first", "second"])
def test_committed_fixture_builds_on_another(transactional_db, lending, time):
    assert list(Project.objects.values_list("pk", "slug").order_by("pk")) == [
        (1, "payments"),
        (2, "lending"),
    ]


@pytest.mark.parametrize("time", ["first", "second"])
def test_closed_connection_does_not_affect_next_test(cached_payments, time):
    assert Project.objects.count() == 1
    connection.close()


def test_transactional_test_does_not_use_open_transaction(transactional_db, cached_payments):
    assert fixture_cache.layers == []
    assert cached_payments.name == "Payments"


@pytest.mark.parametrize("time", ["first", "second", "third"])
def test_committed_changes_are_reset_between_tests(transactional_db, cached_payments, time):
    assert list(Project.objects.values_list("pk", "name")) == [(1, "Payments")]
    events = Event.objects.count()
    other = create_project(slug="other", name="Other", risk_tier="low", by=factories.admin())
    assert other.pk == 2
    assert Event.objects.latest("pk").pk == events + 1


@pytest.mark.django_db(transaction=True)
def test_cached_rows_are_never_left_committed():
    assert not Project.objects.exists()


def test_ordinary_test_can_reuse_the_previous_files_fixture(cached_payments, request):
    assert not has_shared_fixtures(request.node)
