"""A queued report-only build waits for a person if a newer build may have failed open."""

import pytest

from catalog.actions.update_environment import update_environment
from deployments.actions.start_report_only import start_report_only
from deployments.models import Target
from releases.errors import OutdatedBuild
from tests import factories
from tests.deployments.pipeline_triggers.scenario import pass_time, sweep_after
from tests.deployments.pipeline_triggers.test_dispatch import call, get_reason, list_tasks


@pytest.fixture
def staging(world):
    return update_environment(world.staging, report_only=True, by=factories.admin())


def start(environment, **fields):
    fields = {"no_downgrade": True, "token": "t" * 32, **fields}
    return start_report_only(environment, by=factories.admin(), **fields)


def retry_and_start(request):
    assert list_tasks("priya") == [request.label]
    call("post", request, "pipeline-run/retry")
    sweep_after()
    return start(request.environment, change_request=request.pk)


@pytest.mark.parametrize("runs", [0, 1])
def test_build_is_held_after_a_deployment_without_release(world, staging, tool, runs):
    request = world.request(environment=staging)
    if runs:
        sweep_after()
    start(staging, release="9.9")
    Target.objects.update(unregistered_at=None)  # as after a snapshot
    with pytest.raises(OutdatedBuild, match="has no release"):
        start(staging, change_request=request.pk)
    sweep_after()
    assert len(tool.started) == runs
    assert "has no release" in get_reason(request)["message"]
    assert retry_and_start(request)


def test_started_job_is_held_after_an_outage(world, staging):
    request = world.request(environment=staging)
    sweep_after()
    pass_time(120)
    for _ in range(2):  # before and after a worker has noticed
        with pytest.raises(OutdatedBuild, match="overdue"):
            start(staging, change_request=request.pk)
        sweep_after()
    assert retry_and_start(request)


def test_slow_job_of_a_later_build_is_not_held(world, staging):
    start(staging, release="9.9")
    request = world.request(environment=staging)
    for _ in range(6):
        sweep_after(30)
    assert start(staging, change_request=request.pk)


def test_job_without_a_request_is_held_only_with_no_downgrade(world, staging):
    version = world.release().version
    ci = factories.service_account(world.project).user
    start(staging, release="9.9")
    with pytest.raises(OutdatedBuild, match="has no release"):
        start_report_only(staging, release=version, token="t" * 32, no_downgrade=True, by=ci)
    assert start(staging, release=version, no_downgrade=False)
