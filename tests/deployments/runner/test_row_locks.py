"""Claiming and submitting lock the environment's row, so concurrent decisions are serialized."""

from contextlib import contextmanager

import pytest
from django.db import OperationalError, connection

from deployments.actions.claim import claim_deployment
from deployments.models import Deployment
from releases.models import ChangeRequest
from tests.support.database import name, server


@pytest.fixture
def manual(shared_scenario):
    shared_scenario.set_executor("manual")
    with connection.cursor() as cursor:
        cursor.execute("SET lock_timeout = '300ms'")
    yield shared_scenario
    connection.close()


@contextmanager
def environment_locked(environment):
    with server().superuser(name()) as other_session, other_session.transaction():
        other_session.execute(
            "SELECT 1 FROM catalog_environment WHERE id = %s FOR NO KEY UPDATE", [environment.pk]
        )
        yield


def test_claim_waits_for_environment_lock(manual):
    change_request = manual.request()
    with environment_locked(manual.staging), pytest.raises(OperationalError, match="lock timeout"):
        claim_deployment(change_request.number, worker="celery@one")
    assert not Deployment.objects.exists()
    assert claim_deployment(change_request.number, worker="celery@one")


def test_submit_waits_for_environment_lock(manual):
    manual.version()
    with environment_locked(manual.staging), pytest.raises(OperationalError, match="lock timeout"):
        manual.request()
    assert not ChangeRequest.objects.exists()
