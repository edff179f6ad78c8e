"""A worker checks its lease immediately before each write, because it may have stalled for any time."""

import pytest

from deployments.actions.claim import claim_deployment
from deployments.executors.work import Work
from deployments.models import Deployment
from devkit.foreground import deploy_and_wait
from tests.deployments.scenario import expire_lease, run


@pytest.mark.parametrize("verb", ["apply", "put_back"])
@pytest.mark.usefixtures("short_grace_period")
def test_worker_that_stalls_after_starting_step_does_not_change_cluster(
    payments, api, monkeypatch, verb
):
    run(payments.request())
    before = api.workload().generation
    version = payments.version()
    if verb == "put_back":
        api.fault("crash_loop", digest=version.digest)
    change_request = payments.request(version)
    begin = Work.begin
    generations = []

    def begin_and_stall(work, step):
        begin(work, step)
        if step.verb == verb and not generations:
            generations.append(api.workload().generation)
            expire_lease(work.deployment)
            claim_deployment(change_request.number, worker="celery@awake")

    with monkeypatch.context() as patched:
        patched.setattr(Work, "begin", begin_and_stall)
        deploy_and_wait(change_request.number, worker="celery@asleep")
    assert generations == [api.workload().generation], "nothing was applied after it lost the lease"
    assert (generations[0] == before) == (verb == "apply")
    assert Deployment.objects.first().worker == "celery@awake"
