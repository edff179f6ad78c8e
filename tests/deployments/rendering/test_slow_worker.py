"""A slow or killed renderer delays a request, and decides nothing."""

import signal
from datetime import timedelta

import pytest
from django.core.cache import cache
from django.utils import timezone

from deployments.models import Deployment
from deployments.rendering import render_chart, sandbox
from deployments.rendering.sandbox import RenderInterrupted
from deployments.runner.deploy import run_deployment
from deployments.runner.dry_run import dry_run
from deployments.runner.rendering import lock_rendering
from releases.models import ChangeRequest
from releases.states import RETRY_HINT
from tests import factories
from tests.support.api_clients import create_api_client
from tests.support.held_renderers import hold_renderers
from tests.support.oci_registry import package_chart
from tests.support.unavailable_cache import make_cache_unavailable


@pytest.fixture
def short_timeout(monkeypatch):
    monkeypatch.setattr(sandbox, "_WAIT_FACTOR", 0.15)


def get_verdict(request):
    client = create_api_client(factories.person("priya"))
    return client.get(f"/api/v1/change-requests/{request.number}/verdict/").json()


def repeat_dry_run(request):
    cache.delete(f"silent-target:{request.environment_id}")
    ChangeRequest.objects.filter(pk=request.pk).update(dry_run_due_at=timezone.now())
    dry_run(request.number)
    request.refresh_from_db()


@pytest.mark.usefixtures("_renderers", "short_timeout")
@pytest.mark.parametrize(
    ("number", "message"), [(signal.SIGSTOP, "did not finish"), (signal.SIGKILL, "was killed")]
)
def test_interrupted_renderer_is_a_transient_error(number, message):
    archive = package_chart("shop", {})
    with hold_renderers(number=number), pytest.raises(RenderInterrupted, match=message):
        render_chart(archive, {}, release_name="shop", namespace="shop")


def test_request_waits_for_its_first_diff(shop, short_timeout, client):
    with hold_renderers():
        request = shop.submit()
    verdict = get_verdict(request)
    assert (verdict["state"], verdict["decision"]) == ("checking", "pending")
    assert "helm did not finish" in verdict["reasons"][0]
    client.force_login(factories.person("priya"))
    assert (
        "Waiting for the deployment target" in client.get(f"/change-requests/{request.label}/").text
    )
    repeat_dry_run(request)
    shop.finish(request)


@pytest.mark.parametrize("fields", [{}, {"kind": "emergency", "incident": "INC-1"}])
def test_approved_request_waits_and_keeps_its_approval(shop, short_timeout, fields):
    request = shop.submit(**fields)
    shop.approve(request)
    with hold_renderers():
        run_deployment(request.number, worker="busy")
    verdict = get_verdict(request)
    assert verdict["decision"] in {"pending", "approved"}
    assert "helm did not finish" in verdict["reasons"][0]
    assert not Deployment.objects.exists()

    repeat_dry_run(request)
    assert request.state == "queued"
    shop.finish(request)
    assert [approval.voided_at for approval in request.approvals.all()] == [None]


def test_started_deployment_outlasts_its_lease_and_an_outage(shop, short_timeout, settings):
    settings.CARRY_OUT_TRIES, settings.CARRY_OUT_LEASE_SECONDS = 0, 1
    request = shop.submit()
    shop.approve(request)
    with hold_renderers(after=1):
        run_deployment(request.number, worker="busy")
    assert (Deployment.objects.get().state, Deployment.objects.get().tries) == ("running", 1)
    assert "helm did not finish" in get_verdict(request)["reasons"][-1]

    (shop.directory / "chart.tgz").unlink()
    for _ in range(8):
        run_deployment(request.number, worker="busy")
    assert get_verdict(request)["reasons"][-1] == f"The chart is unavailable. {RETRY_HINT}"
    shop.set_chart()
    shop.finish(request)


def test_request_that_is_being_rendered_is_not_rendered_again(shop):
    request = shop.submit()
    shop.approve(request)
    with lock_rendering(request.number), hold_renderers(number=0) as started:
        run_deployment(request.number, worker="second")
        repeat_dry_run(request)
    assert (started, request.state) == ([], "queued")
    shop.finish(request)


def test_deployment_does_not_need_the_cache(shop, settings, monkeypatch):
    make_cache_unavailable(settings, monkeypatch)
    shop.deploy()


def test_emergency_change_is_retried_without_backoff(shop):
    (shop.directory / "chart.tgz").unlink()
    request = shop.submit(kind="emergency", incident="INC-1")
    for _ in range(5):
        repeat_dry_run(request)
    assert request.dry_run_due_at <= timezone.now() + timedelta(seconds=10)
