"""Clearance by a worker or a CI gate, and reporting the deployment result."""

from datetime import timedelta

from hypothesis import strategies as st

from catalog.actions.expire_memberships import expire_memberships
from catalog.actions.sync_delegations import sync_all_delegations
from catalog.models import get_system_user
from deployments.actions.report_job_status import report_job_status
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.models import Deployment
from deployments.runner.deploy import run_deployment
from integrations.ci_gates.actions.check_gate import check_gate, poll_gate
from integrations.ci_gates.actions.claim_for_job import claim_for_job
from integrations.ci_gates.actions.report_result import report_result
from integrations.ci_gates.models import GateRequest
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.models import ChangeRequest
from releases.states import FINAL_STATES, OPEN_STATES
from tests.guarantees import oracle
from tests.guarantees.company import CI
from tests.guarantees.ledger import Approval
from tests.guarantees.rules.base import INDEXES, BaseRules, pick, step

JOB_RUN, JOB_TOKEN = "job", "a" * 32


def get_commit(build) -> str:
    return f"{build.number:040x}"


class DeploymentRules(BaseRules):
    approval_order: list[str]

    def get_open_requests(self) -> list[int]:
        requests = ChangeRequest.objects.filter(state__in=OPEN_STATES).order_by("number")
        return list(requests.values_list("number", flat=True))

    def query_ci_gate(self, number: int, run: str = "probe") -> bool:
        commit = get_commit(self.ledger.requests[number].build)
        arguments = {"run": f"{run}-{number}", "commit": commit, "change_request": f"CR-{number}"}
        response = check_gate(self.environment, **arguments, by=self.company.users[CI])
        self.has_changed = True  # a gate check can end a run that timed out
        if response.decision == "approved":
            self.check(oracle.find_violations(self.ledger, number), f"The gate cleared CR-{number}")
        return response.decision == "approved"

    def start_worker(self, number: int) -> bool:
        if self.ledger.in_progress == number:
            return False
        run_deployment(number, worker="worker")
        has_started = Deployment.objects.filter(change_request=number).exists()
        if has_started:
            self.check(oracle.find_violations(self.ledger, number), f"A worker started CR-{number}")
            self.check(["G7: no pipeline deploys it"] * self.has_pipeline_target, f"CR-{number}")
        return has_started

    @property
    def has_pipeline_target(self) -> bool:
        return self.environment.target.executor == "pipeline"

    def start_deployment(self, number: int) -> bool:
        """Start it with a worker, or as ``gatehouse deploy`` does."""
        if not self.has_pipeline_target:
            return self.start_worker(number)
        if not self.query_ci_gate(number, JOB_RUN):
            return False
        fields = {"run": f"{JOB_RUN}-{number}", "change_request": number}
        assert self.act(CI, claim_for_job, self.environment, **fields, token=JOB_TOKEN)
        is_claimed_twice = self.act(CI, claim_for_job, self.environment, **fields, token="b" * 32)
        self.check(["G1: claimed twice"] * bool(is_claimed_twice), f"CR-{number}")
        request = self.ledger.requests[number]
        request.used_by_run, request.run_cleared_at = JOB_RUN, self.ledger.now
        self.clearances["pipeline job"] += 1
        return True

    def run_workers_and_approve(self) -> None:
        """Evaluate the open requests and collect their approvals."""
        expire_memberships()
        sync_all_delegations()
        for number in self.get_open_requests():
            request = reevaluate(number, by=get_system_user())
            if request.state == "awaiting_approval":
                self.collect_approvals(request)
        closed = self.company.environment.change_requests.filter(state__in=FINAL_STATES)
        for number in closed.values_list("number", flat=True):
            self.ledger.requests[number].is_closed = True
            if self.ledger.in_progress == number:  # its run did not report in time
                self.ledger.in_progress = None

    def collect_approvals(self, change_request: ChangeRequest) -> None:
        """Approve as every eligible approver. Delegates and involved users go first."""
        request = self.ledger.requests[change_request.number]
        reports = request.build.reports.values()
        suspects = {request.requester, request.release_creator, request.build.author}
        suspects |= {report.uploaded_by for report in reports}
        suspects |= {delegation.absent for delegation in self.ledger.delegations}
        delegates = {delegation.delegate for delegation in self.ledger.delegations}
        order = sorted(
            self.approval_order, key=lambda user: (user not in delegates, user not in suspects)
        )
        for user in order:
            if self.company.users[user].pk in change_request.waiting_for:
                change_request = self.approve(user, change_request) or change_request

    def approve(self, user: str, change_request: ChangeRequest) -> ChangeRequest | None:
        """If a passkey is required, try a weaker method first."""
        if self.ledger.policy.requires_passkey:
            result = self.approve_with("totp", user, change_request)
            return result or self.approve_with("passkey", user, change_request)
        return self.approve_with("", user, change_request)

    def approve_with(
        self, method: str, user: str, change_request: ChangeRequest
    ) -> ChangeRequest | None:
        fields = {"statement_digest": change_request.statement.digest, "reauthentication": method}
        result = self.act(user, approve, change_request.number, **fields)
        if result:
            ledger, request = self.ledger, self.ledger.requests[change_request.number]
            reviewed = ledger.get_reviewed_inputs(request.build)
            approval = Approval(
                user,
                ledger.get_delegated_roles(user),
                reviewed,
                ledger.running,
                method,
                ledger.get_known_deletions(request.build),
                ledger.deploying,
            )
            request.approvals.append(approval)
        return result

    def ship(self, number: int | None, result: str = "succeeded") -> None:
        if number is not None and self.start_deployment(number):
            self.ledger.in_progress = number
            self.finish_deployment(result)

    @step(result=st.sampled_from(["succeeded", "succeeded", "failed", None]))
    def deploy_next(self, result):
        """Finish what is in progress or start the next request; without a result it stays in progress."""
        for number in self.get_open_requests():
            if self.ledger.in_progress is None and self.start_deployment(number):
                self.log(f"CR-{number} started")
                self.ledger.in_progress = number
        if result:
            self.finish_deployment(result)

    def finish_deployment(self, result: str) -> None:
        number = self.ledger.in_progress
        if number is None:
            return
        fields = {"result": result, "comment": "Checked."}
        run = self.ledger.requests[number].used_by_run
        if run == JOB_RUN:
            deployment = Deployment.objects.get(change_request=number)
            report_job_status(deployment.pk, JOB_TOKEN, status=result, comment="Checked.")
            self.log(f"the job of CR-{number} {result}")
        elif run:
            assert self.act(CI, report_result, self.environment, run=f"{run}-{number}", **fields)
        else:
            deployment = Deployment.objects.get(change_request=number)
            assert self.act("otto", submit_manual_result, deployment.pk, **fields)
        self.ledger.in_progress = None
        self.ledger.requests[number].is_closed = True
        if result == "succeeded":
            self.ledger.record_success(self.ledger.requests[number])
        self.ledger.now += timedelta(minutes=10)

    @step(index=st.integers(0, 1), run=st.sampled_from(["first", "second"]))
    def call_ci_gate(self, index, run):
        number = pick(self.ledger.requests, index)
        request = self.ledger.requests[number]
        if request.used_by_run == run:
            if not request.is_closed:
                self.poll_ci_gate(number)
            return
        if self.query_ci_gate(number, run):
            self.log(f"the gate cleared the {run} run for CR-{number}")
            self.check(["G1: used twice"] * bool(request.used_by_run), f"CR-{number}")
            request.used_by_run, request.run_cleared_at = run, self.ledger.now
            self.ledger.in_progress = number

    def poll_ci_gate(self, number: int) -> None:
        """Poll the gate again from a run that was cleared, as its next job would."""
        gate_request = GateRequest.objects.get(change_request=number, has_claimed=True)
        if self.act(CI, poll_gate, self.environment, gate_request.pk).decision == "approved":
            self.check(oracle.find_violations(self.ledger, number), f"CR-{number} is still cleared")

    @step(index=INDEXES)
    def call_ci_gate_for_another_commit(self, index):
        if number := pick(self.ledger.requests, index):
            arguments = {"run": f"other-{next(self.sequence)}", "commit": "f" * 40}
            response = self.act(
                CI, check_gate, self.environment, change_request=f"CR-{number}", **arguments
            )
            self.check(["G1: wrong commit"] * (response.decision == "approved"), f"CR-{number}")
