"""What is barred while it is being carried out does not arrive, whoever goes on with it."""

from deployments.actions.claim import claim_deployment
from deployments.executors.work import Work
from deployments.models import Deployment
from devkit.foreground import deploy_and_wait
from releases.actions.add_quarantine import add_quarantine
from tests import factories
from tests.deployments.scenario import abandon, run, steps_of

WHY = "It charges cards twice."


def test_what_was_barred_while_its_worker_was_dead_is_not_applied(payments, api):
    change_request = payments.request()
    claim_deployment(change_request.number, worker="celery@dead")
    abandon(Deployment.objects.get())
    add_quarantine(change_request.release, reason=WHY, by=factories.person("priya"))
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert deployment.reason.startswith(f"Release {change_request.release.version} is barred.")
    assert not api.workload().exists


def test_what_is_barred_while_it_rolls_out_gives_way_to_what_ran_before(payments, api, monkeypatch):
    first, bad = payments.version(), payments.version()
    run(payments.request(first))
    change_request = payments.request(bad)
    begin = Work.begin

    def bar_it_meanwhile(work, step):
        begin(work, step)
        if step.verb == "roll_out":
            add_quarantine(bad, reason=WHY, by=factories.person("priya"))

    monkeypatch.setattr(Work, "begin", bar_it_meanwhile)
    deploy_and_wait(change_request.number, worker="celery@one")
    change_request.refresh_from_db()
    assert change_request.state == "failed"
    assert ("put_back", "done") in steps_of(change_request.deployments.get())
    assert api.digests() == {first.digest}
