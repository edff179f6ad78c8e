"""A freeze that starts during a deployment lets it finish or rolls it back, as the freeze specifies."""

import pytest

from deployments.executors.work import Work
from devkit.foreground import deploy_and_wait
from releases.actions.create_period import create_calendar_period
from tests import factories
from tests.deployments.scenario import get_step_states, run


@pytest.mark.parametrize(
    ("under_way", "state"), [("finish", "deployed"), ("put_back", "aborted_by_freeze")]
)
def test_freeze_during_deployment_follows_its_in_progress_setting(
    payments, api, monkeypatch, under_way, state
):
    first, second = payments.version(), payments.version()
    run(payments.request(first))
    change_request = payments.request(second)
    begin = Work.begin

    def begin_and_freeze(work, step):
        begin(work, step)
        if step.verb == "roll_out":
            details = {"name": "Incident", "reason": "Stop.", "projects": [payments.project]}
            create_calendar_period(
                "freeze", **details, under_way=under_way, by=factories.person("priya")
            )

    monkeypatch.setattr(Work, "begin", begin_and_freeze)
    deploy_and_wait(change_request.number, worker="celery@one")
    change_request.refresh_from_db()
    deployment = change_request.deployments.get()
    assert change_request.state == state
    assert deployment.by_freeze is (state == "aborted_by_freeze")
    assert (("put_back", "done") in get_step_states(deployment)) is deployment.by_freeze
    assert api.digests() == {(first if deployment.by_freeze else second).digest}
