"""Recovery after kill -9 of a process that started a training run but has not recorded it."""

import subprocess
import sys

import pytest

from tests.models_registry.retraining_scenario import reload_request
from tests.support.wait import wait_for
from tests.support.worker import CHECKOUT, environment

WORKER_SCRIPT = (
    "import django; django.setup(); from models_registry.workers import retraining_runs; "
    "retraining_runs.process_retraining_request({})"
)


@pytest.mark.django_db(transaction=True)
def test_killed_worker_does_not_cause_duplicate_run(make_retraining, tokens):
    retraining = make_retraining("jenkins")
    retraining.tool.faults = ["hang"]
    request = retraining.request()
    child = subprocess.Popen(
        [sys.executable, "-c", WORKER_SCRIPT.format(request.pk)],
        cwd=CHECKOUT,
        env=environment(
            OUTGOING_ALLOWED_HOSTS="127.0.0.1",
            RETRAINING_SECRETS_DIR=str(tokens),
        ),
    )
    wait_for(lambda: retraining.tool.started, seconds=60)
    child.kill()
    child.wait()
    assert reload_request(request).called_at is not None
    assert retraining.process(request).state == "triggered"
    assert retraining.tool.started == [request.own_id]
