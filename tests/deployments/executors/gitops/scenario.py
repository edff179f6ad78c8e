"""Helpers for tests of the GitOps executor."""

import os
from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.secrets.actions import set_secret
from deployments.models import Deployment
from deployments.runner.deploy import run_deployment
from releases.actions.create_period import create_calendar_period
from tests import factories
from tests.support.fake_forge import TOKEN

PLAIN = {"manifest_format": "manifests", "manifest_path": "plain"}
KUSTOMIZE = {"manifest_format": "kustomize", "manifest_path": "staging"}
HELM = {"manifest_format": "helm", "manifest_path": "values/staging.yaml", "chart_path": "chart"}

DRILL = (
    pytest.mark.drill,
    pytest.mark.skipif("GATEHOUSE_TORTURE" not in os.environ, reason="runs in `make drills`"),
)


def drill(test):
    return DRILL[0](DRILL[1](test))


def use_repository(scenario, url, token=TOKEN, **fields):
    set_secret(scenario.project, name="git", value=token, hosts=["127.0.0.1"], by=scenario.oskar)
    fields = {"repository_url": url, "git_secret": "git", **PLAIN, **fields}
    return scenario.set_executor("gitops", **fields)


def turn(request) -> Deployment | None:
    """Run one turn of a worker, without waiting for the deployment's timer."""
    request.deployments.unfinished().update(try_again_at=None, lease_until=timezone.now())
    run_deployment(request.number, worker="celery@one")
    request.refresh_from_db()
    return request.deployments.first()


def pass_deadline(request) -> None:
    request.deployments.update(give_up_at=timezone.now() - timedelta(seconds=1))


def freeze(scenario, under_way="finish"):
    details = {"name": "Year end", "reason": "Stop.", "projects": [scenario.project]}
    return create_calendar_period(
        "freeze", **details, under_way=under_way, by=factories.person("priya")
    )
