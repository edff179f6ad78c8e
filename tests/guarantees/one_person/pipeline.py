"""A pipeline target with a trigger. Its job deploys a checkout, so the commit is the content."""

from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.actions.report_result import report_result
from releases.contents.deploy_commit import get_deploy_commit
from tests.deployments.pipeline_triggers.scenario import add_trigger, sweep_after
from tests.guarantees.one_person.destinations import Destination

DEPLOYED: set[str] = set()
"""The commits that the job has deployed, with their parents."""
PARENTS: dict[str, str] = {}
STARTED: set[str] = set()
"""The requests for which the trigger has started the job."""


class Pipeline(Destination):
    name = "pipeline"

    def __init__(self, provider) -> None:
        self.provider = provider
        provider.on_start = lambda run, inputs: STARTED.add(inputs["request"])
        STARTED.clear()
        DEPLOYED.clear()
        PARENTS.clear()

    def configure(self, environment, *, by):
        add_trigger(environment, self.provider, by=by)

    def holds(self, version):
        return version.commit in DEPLOYED

    def save(self):
        return set(DEPLOYED)

    def restore(self, saved):
        DEPLOYED.clear()
        DEPLOYED.update(saved)


def run_jobs(request) -> None:
    """Run the triggered job, and one on each commit of the release. They deploy if the gate lets them."""
    sweep_after()
    environment, ci = request.environment, request.project.service_accounts.earliest("pk").user
    jobs = [(get_deploy_commit(request), request.label)] if request.label in STARTED else []
    jobs += [(row.commit, "") for row in request.release.artifact_versions.exclude(commit="")]
    for commit, label in jobs:
        run = f"{request.number}-{commit}-{label}"
        if (
            check_gate(environment, run=run, commit=commit, change_request=label, by=ci).decision
            == "approved"
        ):
            DEPLOYED.clear()
            DEPLOYED.update({commit, PARENTS.get(commit, commit)})
            report_result(environment, run=run, result="succeeded", by=ci)
