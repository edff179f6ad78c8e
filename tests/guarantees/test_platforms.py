"""The state machine on SageMaker, Lambda and Seldon: a pointer moves only while the oracle agrees."""

import os
from collections import Counter
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from functools import cache

import pytest

from deployments.actions.set_target import TargetSpec, set_target
from deployments.runner.dry_run import dry_run
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.executors.gitops.scenario import turn
from tests.deployments.executors.platforms.scenario import EXECUTORS, start_platform
from tests.guarantees import oracle
from tests.guarantees.company import Company
from tests.guarantees.machine import GuaranteeMachine
from tests.guarantees.run import run_machine
from tests.support.aws import aws  # noqa: F401 -- a fixture


class PlatformMachine(GuaranteeMachine):
    """The platform is down until ``finish_deployment``, so other steps happen during a deployment."""

    def __init__(self, *args, platform, fields, build):
        super().__init__(*args)
        self.platform, self.fields, self.build = platform, fields, build

    @contextmanager
    def available(self):
        outage = self.platform.server.rules.pop(0)
        try:
            yield
        finally:
            self.platform.server.rules.insert(0, outage)

    def describe_content(self, build):
        with self.available():
            return {"kind": self.platform.kind, **self.build(str(build.number))}

    def query_ci_gate(self, number, run="probe"):
        """No pipeline deploys to this target."""
        return False

    def change_target(self, user):
        seconds = 3600 - next(self.sequence)
        self.edit(
            user, set_target, self.environment, TargetSpec(**self.fields, timeout_seconds=seconds),
            needs_review=self.ledger.is_protected, record=self.set("target", seconds),
        )  # fmt: skip

    def create_request(self, *args, **kwargs):
        if number := super().create_request(*args, **kwargs):
            with self.available():
                dry_run(number)
        return number

    def run_workers_and_approve(self):
        with self.available():
            for number in self.get_open_requests():
                dry_run(number)
        super().run_workers_and_approve()

    def finish_deployment(self, result):
        if (number := self.ledger.in_progress) is None:
            return
        request, moves = ChangeRequest.objects.get(pk=number), self.platform.moves
        with self.available():
            if result == "failed":
                self.platform.fail(403)
            for _ in range(5):
                deployment = turn(request)
                self.platform.settle()
            if result == "failed":
                del self.platform.server.rules[0]
        assert deployment.is_finished, list(deployment.steps.values_list("sentence"))
        if self.platform.moves > moves:
            self.clearances["moved"] += 1
            self.check(oracle.find_violations(self.ledger, number), f"CR-{number} moved a pointer")
        self.ledger.in_progress, self.ledger.requests[number].is_closed = None, True
        if deployment.state == "succeeded":
            self.ledger.record_success(self.ledger.requests[number])
        self.ledger.now += timedelta(minutes=10)


@pytest.mark.drill
@pytest.mark.skipif("GATEHOUSE_TORTURE" not in os.environ, reason="Takes minutes:  make drills")
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("executor", EXECUTORS)
def test_no_action_sequence_allows_an_uncleared_move(db, request, executor):
    company, counts = Company(), Counter()

    platform = start_platform(executor, request)
    fields = {"executor": executor, **platform.get_fields(company.project, oracle.ARTIFACT)}
    set_target(company.environment, TargetSpec(**fields), by=factories.admin())
    platform.fail(503)
    parts = {"platform": platform, "fields": fields, "build": cache(platform.describe)}
    start = datetime.now(UTC) + timedelta(minutes=1)

    def create_machine():
        return PlatformMachine(company, start, counts, **parts)

    run_machine(create_machine, runs=2)
    assert counts["moved"], counts
