"""A release that is quarantined during its deployment is not deployed by any worker."""

from deployments.actions.claim import claim_deployment
from deployments.executors.work import Work
from deployments.models import Deployment
from devkit.foreground import deploy_and_wait
from releases.actions.add_quarantine import add_quarantine
from tests import factories
from tests.deployments.scenario import expire_lease, get_step_states, run

REASON = "It charges cards twice."


def test_release_quarantined_before_takeover_is_not_applied(payments, api):
    change_request = payments.request()
    claim_deployment(change_request.number, worker="celery@dead")
    expire_lease(Deployment.objects.get())
    add_quarantine(change_request.release, reason=REASON, by=factories.person("priya"))
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert deployment.reason.startswith(f"Release {change_request.release.version} is quarantined.")
    assert not api.workload().exists


def test_version_quarantined_during_rollout_is_rolled_back(payments, api, monkeypatch):
    first, bad = payments.version(), payments.version()
    run(payments.request(first))
    change_request = payments.request(bad)
    begin = Work.begin

    def begin_and_quarantine(work, step):
        begin(work, step)
        if step.verb == "roll_out":
            add_quarantine(bad, reason=REASON, by=factories.person("priya"))

    monkeypatch.setattr(Work, "begin", begin_and_quarantine)
    deploy_and_wait(change_request.number, worker="celery@one")
    change_request.refresh_from_db()
    assert change_request.state == "failed"
    assert ("put_back", "done") in get_step_states(change_request.deployments.get())
    assert api.digests() == {first.digest}
