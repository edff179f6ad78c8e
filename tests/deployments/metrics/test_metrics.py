"""How a version did in an environment: what CI measured when it came, and what monitors sent later."""

from datetime import timedelta

import pytest
from django.utils import timezone

from deployments.metrics.series import get_deployed_periods, get_metric_series
from releases.models import Evidence

API = "payments-api"


@pytest.fixture
def world(kept_world):
    return kept_world


def measured(world, version, *, minutes_ago, **values):
    sent = world.evidence(version, values)
    at = timezone.now() - timedelta(minutes=minutes_ago)
    Evidence.objects.filter(pk=sent.pk).update(added_at=at)


def arrived(world, version, *, minutes_ago):
    request = world.deployed(world.request(world.release(version)))
    at = timezone.now() - timedelta(minutes=minutes_ago)
    request.deployments.update(finished_at=at)


@pytest.fixture
def two_versions(world):
    """1.1 for an hour, and 1.2 since ten minutes."""
    first, second = world.version(), world.version()
    measured(world, first, minutes_ago=90, auc=0.80, note="by hand", is_final=True)
    arrived(world, first, minutes_ago=60)
    measured(world, first, minutes_ago=30, auc=0.78)
    measured(world, first, minutes_ago=25, auc=0.20, environment="production")
    measured(world, second, minutes_ago=20, auc=0.83)
    arrived(world, second, minutes_ago=10)
    measured(world, first, minutes_ago=5, auc=0.10)  # nobody serves it any more
    return first, second


def test_values_count_while_their_version_is_there(world, two_versions):
    arrivals = get_deployed_periods(world.staging, API)
    assert [each.version_id for each in arrivals] == [each.pk for each in two_versions]
    assert arrivals[0].until == arrivals[1].at
    [course] = get_metric_series(world.staging, arrivals)
    assert (course.name, [each.value for each in course.points]) == ("auc", [0.80, 0.78, 0.83])
    assert [each.at for each in course.points][::2] == [each.at for each in arrivals]


def test_the_page_and_the_api_tell_the_same(world, two_versions, client):
    client.force_login(world.tom)
    where = f"projects/payments/environments/staging/metrics/{API}/"
    page = client.get(f"/{where}").content.decode()
    assert page.count("gh-course-mark") == 2
    assert "0.83 now, 0.78 to 0.83 in all" in " ".join(page.split())
    told = client.get(f"/api/v1/{where}").json()
    assert [each["value"] for each in told["metrics"][0]["points"]] == [0.80, 0.78, 0.83]
    assert [each["until"] is None for each in told["arrivals"]] == [False, True]


def test_what_never_ran_there_is_not_found(world, client):
    client.force_login(world.tom)
    assert client.get("/projects/payments/environments/staging/metrics/x/y/").status_code == 404
