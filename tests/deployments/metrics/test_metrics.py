"""Metrics of a deployed version, from CI before deployment and from monitors afterward."""

import html
import json
import re
from datetime import timedelta

import pytest
from django.utils import timezone

from deployments.metrics.series import get_deployed_periods, get_metric_series
from releases.models import Evidence

API = "payments-api"


def add_metrics(world, version, *, minutes_ago, **values):
    evidence = world.evidence(version, values)
    at = timezone.now() - timedelta(minutes=minutes_ago)
    Evidence.objects.filter(pk=evidence.pk).update(added_at=at)


def deploy(world, version, *, minutes_ago):
    request = world.deployed(world.request(world.release(version)))
    at = timezone.now() - timedelta(minutes=minutes_ago)
    request.states.update(finished_at=at)


@pytest.fixture
def two_versions(world):
    """Version 1.1 deployed an hour ago, and 1.2 deployed ten minutes ago."""
    first, second = world.version(), world.version()
    add_metrics(world, first, minutes_ago=90, auc=0.80, note="by hand", is_final=True)
    deploy(world, first, minutes_ago=60)
    add_metrics(world, first, minutes_ago=30, auc=0.78)
    add_metrics(world, first, minutes_ago=25, auc=0.20, environment="production")
    add_metrics(world, second, minutes_ago=20, auc=0.83)
    deploy(world, second, minutes_ago=10)
    add_metrics(world, first, minutes_ago=5, auc=0.10)  # no longer deployed
    return first, second


def test_values_count_only_while_their_version_is_deployed(world, two_versions):
    periods = get_deployed_periods(world.staging, API)
    assert [period.version_id for period in periods] == [version.pk for version in two_versions]
    assert periods[0].until == periods[1].at
    [series] = get_metric_series(world.staging, periods)
    assert (series.name, [point.value for point in series.points]) == ("auc", [0.80, 0.78, 0.83])
    assert [point.at for point in series.points][::2] == [period.at for period in periods]


def test_page_and_api_show_same_series(world, two_versions, client):
    client.force_login(world.tom)
    path = f"projects/payments/environments/staging/metrics/{API}/"
    page = client.get(f"/{path}").content.decode()
    [chart] = re.findall(r'data-chart="([^"]+)"', page)
    chart = json.loads(html.unescape(chart))
    assert [marker["label"] for marker in chart["markers"]] == [v.version for v in two_versions]
    assert [point["value"] for point in chart["points"]] == [0.80, 0.78, 0.83]
    assert "0.83 now, range 0.78 to 0.83" in " ".join(page.split())
    data = client.get(f"/api/v1/{path}").json()
    assert [point["value"] for point in data["metrics"][0]["points"]] == [0.80, 0.78, 0.83]
    assert [period["until"] is None for period in data["arrivals"]] == [False, True]


def test_artifact_that_was_never_deployed_returns_404(world, client):
    client.force_login(world.tom)
    assert client.get("/projects/payments/environments/staging/metrics/x/y/").status_code == 404
