"""A pipeline target. Its job deploys a checkout, so the commit is the content."""

from deployments.actions.set_target import TargetSpec, set_target
from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.actions.report_result import report_result
from tests.guarantees.one_person.destinations import Destination

DEPLOYED: set[str] = set()
"""The commits that the job has deployed, with their parents."""
PARENTS: dict[str, str] = {}


class Pipeline(Destination):
    name = "pipeline"

    def __init__(self) -> None:
        DEPLOYED.clear()
        PARENTS.clear()

    def configure(self, environment, *, by):
        set_target(environment, TargetSpec(executor="pipeline"), by=by)

    def holds(self, version):
        return version.commit in DEPLOYED

    def save(self):
        return set(DEPLOYED)

    def restore(self, saved):
        DEPLOYED.clear()
        DEPLOYED.update(saved)


def run_jobs(request) -> None:
    """Start the job on each commit that the request names. It deploys if the gate lets it."""
    environment, ci = request.environment, request.project.service_accounts.earliest("pk").user
    for commit in request.release.artifact_versions.exclude(commit="").values_list(
        "commit", flat=True
    ):
        run = f"{request.number}-{commit}"
        if check_gate(environment, run=run, commit=commit, by=ci).decision == "approved":
            DEPLOYED.clear()
            DEPLOYED.update({commit, PARENTS.get(commit, commit)})
            report_result(environment, run=run, result="succeeded", by=ci)
