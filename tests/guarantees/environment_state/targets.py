"""Start and finish deployments on both kinds of target, and report what Gatehouse sent."""

from deployments.actions.report_job_status import report_job_status
from deployments.executors.registry import get_executor_by_kind
from deployments.runner.deploy import run_deployment
from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.actions.claim_for_job import claim_for_job
from releases.contents.deploy_commit import get_deploy_commit
from tests.guarantees.environment_state.builds import parse_build
from tests.guarantees.environment_state.oracle import (
    COMMIT,
    ERRORED,
    HALF_APPLIED,
    RESTORED,
    SUCCEEDED,
    VALUES,
    Contents,
)

JOB_TOKEN = "a" * 32
JOB_STATUSES = {SUCCEEDED: "succeeded", HALF_APPLIED: "failed", ERRORED: "interrupted"}


class PipelineTarget:
    """A job checks out the commit that Gatehouse names, verifies the files and deploys them."""

    executor = "pipeline"
    failures = (HALF_APPLIED, ERRORED)

    def __init__(self, account) -> None:
        self.account = account

    def start(self, request) -> Contents:
        commit, job = get_deploy_commit(request), {"run": request.label, "by": self.account}
        gate = check_gate(request.environment, change_request=request.label, commit=commit, **job)
        assert gate.decision == "approved", gate
        versions = list(request.release.artifact_versions.select_related("artifact"))
        inputs = {"verified": [version.digest for version in versions]}
        claim_for_job(
            request.environment,
            change_request=request.number,
            token=JOB_TOKEN,
            inputs=inputs,
            **job,
        )
        return _read_contents(versions) | {COMMIT: parse_build(commit)}

    def finish(self, request, outcome: str) -> None:
        deployment = request.deployments.get()
        report_job_status(deployment.pk, JOB_TOKEN, status=JOB_STATUSES[outcome], comment="Ended.")


class ClusterTarget:
    """A worker deploys with Helm values, and tries to restore the target after a failure."""

    executor = "simulated"
    failures = (HALF_APPLIED, ERRORED, RESTORED)

    def start(self, request) -> Contents:
        assert run_deployment(request.number, worker="worker"), f"{request.label} did not start"
        versions, values = get_executor_by_kind(self.executor).received
        return _read_contents(versions) | {VALUES: values.get("build", 0)}

    def finish(self, request, outcome: str) -> None:
        get_executor_by_kind(self.executor).outcome = outcome
        request.deployments.update(try_again_at=None)
        run_deployment(request.number, worker="worker")


def _read_contents(versions) -> Contents:
    return {version.artifact.name: parse_build(version.digest) for version in versions}
