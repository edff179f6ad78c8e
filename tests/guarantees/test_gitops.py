"""The state machine with a GitOps target: a pull request is mergeable only while the oracle agrees."""

import os
from collections import Counter
from datetime import UTC, datetime, timedelta

import pytest

from catalog.secrets.actions import set_secret
from deployments.actions.set_target import TargetSpec, set_target
from deployments.runner.dry_run import dry_run
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.executors.gitops.scenario import PLAIN, turn
from tests.guarantees import oracle
from tests.guarantees.company import Company
from tests.guarantees.machine import GuaranteeMachine
from tests.guarantees.run import run_machine
from tests.support.fake_forge import TOKEN, FakeForge
from tests.support.git_repository import DEPLOYMENT, IMAGE


class GitOpsMachine(GuaranteeMachine):
    forge: FakeForge
    fields: dict

    def query_ci_gate(self, number, run="probe"):
        """No pipeline deploys to this target."""
        return False

    def change_target(self, user):
        seconds = 24 * 3600 - next(self.sequence)
        self.edit(
            user, set_target, self.environment, TargetSpec(**self.fields, timeout_seconds=seconds),
            needs_review=self.ledger.is_protected, record=self.set("target", seconds),
        )  # fmt: skip

    def create_request(self, *args, **kwargs):
        if number := super().create_request(*args, **kwargs):
            dry_run(number)
        return number

    def run_workers_and_approve(self):
        self.poll_pull_request()
        for number in self.get_open_requests():
            dry_run(number)
        super().run_workers_and_approve()

    def poll_pull_request(self):
        """Run a turn of the deployment in progress, and return its pull request if that is open."""
        if (number := self.ledger.in_progress) is None:
            return None
        deployment = turn(ChangeRequest.objects.get(pk=number))
        if deployment.is_finished:
            self.ledger.in_progress, self.ledger.requests[number].is_closed = None, True
            if deployment.state == "succeeded":
                self.ledger.record_success(self.ledger.requests[number])
            return None
        pull = self.forge.pulls[deployment.steps.get(verb="apply").record["pull"] - 1]
        status = self.forge.statuses[pull.head]
        self.clearances[status] += 1
        if status == "success":
            self.check(oracle.find_violations(self.ledger, number), f"CR-{number} can be merged")
        return pull

    def finish_deployment(self, result):
        if pull := self.poll_pull_request():
            if result == "succeeded" and self.forge.statuses[pull.head] == "success":
                self.forge.merge(pull)
                self.clearances["merged"] += 1
            else:
                pull.state = "closed"
            self.log(f"the pull request of CR-{self.ledger.in_progress} is {pull.state}")
            assert self.poll_pull_request() is None
        self.ledger.now += timedelta(minutes=10)


@pytest.mark.drill
@pytest.mark.skipif("GATEHOUSE_TORTURE" not in os.environ, reason="Takes minutes:  make drills")
@pytest.mark.timeout(1800)
def test_no_action_sequence_allows_an_uncleared_merge(db, tmp_path):
    company, counts = Company(), Counter()

    with FakeForge(tmp_path) as forge:
        fields = {"executor": "gitops", "repository_url": forge.url, "git_secret": "git", **PLAIN}
        fields["pull_requests"] = "github"
        set_secret(
            company.project, name="git", value=TOKEN, hosts=["127.0.0.1"], by=factories.admin()
        )
        set_target(company.environment, TargetSpec(**fields), by=factories.admin())
        start = datetime.now(UTC) + timedelta(minutes=1)
        manifest = DEPLOYMENT.replace(IMAGE, f"registry.example.com/{oracle.ARTIFACT}")

        def create_machine():
            forge.repository.commit({"plain/api.yaml": manifest})
            machine = GitOpsMachine(company, start, counts)
            machine.forge, machine.fields = forge, fields
            return machine

        run_machine(create_machine, runs=3)
    assert counts["merged"], counts
