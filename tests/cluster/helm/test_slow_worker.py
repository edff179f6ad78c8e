"""Helm requests on a worker that is too busy to render, or has the wrong Helm."""

import json
import os
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest
from django.core.cache import cache
from django.db import connections
from django.utils import timezone

from catalog.actions.create_environment import create_environment
from deployments.models import Deployment, TargetTest
from deployments.rendering import sandbox
from deployments.runner.deploy import run_deployment
from deployments.runner.dry_run import dry_run
from deployments.targets.connection_test import run_pending_test
from releases.models import ChangeRequest
from tests import factories
from tests.cluster.helm.scenario import ONE_APPROVAL
from tests.deployments.scenario import run
from tests.support.held_renderers import hold_renderers
from tests.support.oci_registry import requires_registry

pytestmark = requires_registry


@pytest.fixture
def shops(shop, real_cluster, kubectl):
    """Three environments, each with a namespace."""
    release, shops = shop.release, []
    for index in range(3):
        name = f"{shop.namespace}-{index}"
        kubectl("create", "namespace", name)
        environment = create_environment(
            shop.scenario.project, name=f"region-{index}", tier="staging", by=factories.admin()
        )
        shop.scenario.policy(f"policy-{index}", only=environment, approvals=ONE_APPROVAL)
        other = replace(shop, scenario=replace(shop.scenario, staging=environment), namespace=name)
        other.set_target(real_cluster)
        other.release = release
        shops.append(other)
    yield shops
    kubectl("delete", "namespace", *(other.namespace for other in shops), "--wait=false")


def take_turn(number):
    try:
        run_deployment(number, worker="busy")
    finally:
        connections.close_all()


@pytest.mark.django_db(transaction=True)
def test_three_requests_outlast_held_renderers(shops, kubectl, monkeypatch):
    requests = [shop.approve(shop.submit()) for shop in shops]
    monkeypatch.setattr(sandbox, "_WAIT_FACTOR", 0.5)

    # Four sweeps for each request. Then each of one request's renders in turn, including the probes for pins.
    with hold_renderers() as held, ThreadPoolExecutor(12) as pool:
        list(pool.map(take_turn, [request.number for request in requests] * 4))
    assert len(held) == 3
    for after in (1, 2):
        repeat_dry_runs()
        with hold_renderers(after=after) as held:
            run_deployment(requests[0].number, worker="busy")
        assert len(held) == 1
    assert not Deployment.objects.exists()

    repeat_dry_runs()
    for shop, request in zip(shops, requests, strict=True):
        assert run(request).state == "succeeded"
        assert shop.statuses() == ["deployed"]
        assert [approval.voided_at for approval in request.approvals.all()] == [None]
        assert request.diffs.count() == 1
        live = json.loads(kubectl("get", "-n", shop.namespace, "deployment/api", "-ojson").stdout)
        assert "@sha256:" in live["spec"]["template"]["spec"]["containers"][0]["image"]


def repeat_dry_runs():
    cache.clear()
    waiting = ChangeRequest.objects.filter(state="checking")
    assert waiting.update(dry_run_due_at=timezone.now())
    for request in waiting:
        dry_run(request.number)


def test_helm_3_is_refused_before_approval(shop, real_cluster, tmp_path, monkeypatch):
    """The sandbox runs only one executable, so this Helm is the real one with another version string."""
    real = sandbox.find_renderer("helm")
    version = sandbox.run_renderer("helm", ["version", "--template={{.Version}}"], {}).split(b"+")[
        0
    ]
    (tmp_path / "old").mkdir()
    (tmp_path / "old/helm").write_bytes(
        Path(real).read_bytes().replace(version, version.replace(b"4", b"3", 1))
    )
    (tmp_path / "old/helm").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path / "old"), prepend=os.pathsep)

    run_pending_test(shop.set_target(real_cluster).pk)
    assert "Helm targets need Helm 4 or later" in TargetTest.objects.get().sentence
    assert "The worker has Helm 3." in shop.submit().blocking[0]
