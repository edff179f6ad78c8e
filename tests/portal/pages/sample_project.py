"""A sample project for page tests, built through the actions.

Its environments use manual deployment, so one call completes a deployment.
"""

import io
import json

from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.models import Deployment
from deployments.runner.deploy import run_deployment
from releases.actions.add_evidence import add_evidence
from releases.actions.reject import reject
from releases.actions.submit import submit
from releases.models import ChangeRequest, Release
from tests import factories
from tests.support.project_scenario import ProjectScenario

POLICY = {
    "schema": "gatehouse.policy/v1",
    "gates": [
        {
            "name": "tests",
            "title": "All tests passed",
            "evidence": "junit",
            "expression": "evidence.tests > 0 && evidence.failed == 0 && evidence.errors == 0",
        }
    ],
    "approvals": [
        {"name": "engineering", "title": "Engineering", "roles": ["developer"], "required": 1},
        {"name": "security", "title": "Security", "roles": ["security"], "required": 1},
    ],
    "separation_of_duties": {"unknown_authors": "allow"},
}
PASSED = (
    b'<testsuite name="unit" tests="1"><testcase classname="t" name="ok" time="0.1"/></testsuite>'
)
FAILED = (
    b'<testsuite name="unit" tests="1"><testcase classname="t" name="rounding">'
    b'<failure message="0.30000000000000004 is not 0.3"/></testcase></testsuite>'
)


class World(ProjectScenario):
    """The sample project. ``priya`` requests, ``tom`` and ``sofia`` approve, ``omar`` deploys."""

    default_policy = POLICY

    @classmethod
    def make(cls, slug: str = "payments") -> World:
        project = factories.staffed_project(slug)
        world = cls.for_project(project)
        factories.member("omar", project, "operator")
        world.policy(f"{slug}-standard")
        for environment in (world.staging, world.production):
            spec = TargetSpec(executor="manual", timeout_seconds=7200)
            set_target(environment, spec, by=factories.person("oskar"))
        return world

    def version(self, artifact: str = "payments-api", **fields):
        return factories.version(self.project, artifact, f"1.{self.next_number()}.0", **fields)

    def evidence(self, subject, report=PASSED):
        kind = "metrics" if isinstance(report, dict) else "junit"
        raw = json.dumps(report).encode() if isinstance(report, dict) else report
        stream = io.BytesIO(raw)
        return add_evidence(
            subject, kind=kind, stream=stream, file_name=f"{kind}.xml", by=self.priya
        )

    def release(self, *versions, tested: bool = True) -> Release:
        versions = versions or (self.version(),)
        if tested:
            for version in versions:
                self.evidence(version)
        return self.create_release(*versions)

    def request(self, release: Release = None, environment=None, **kwargs) -> ChangeRequest:
        return submit(
            release or self.release(),
            environment or self.staging,
            **{"reason": "The spring release.", "by": self.priya, **kwargs},
        )

    def reject(self, change_request: ChangeRequest) -> ChangeRequest:
        digest = change_request.statement.digest
        reject(
            change_request.number,
            statement_digest=digest,
            comment="Not before the audit.",
            by=self.sofia,
        )
        change_request.refresh_from_db()
        return change_request

    def start_deployment(self, change_request: ChangeRequest) -> Deployment:
        self.approve(change_request)
        run_deployment(change_request.number, worker="celery@one")
        return change_request.deployments.get()

    def deployed(self, change_request: ChangeRequest = None, result: str = "succeeded"):
        change_request = change_request or self.request()
        deployment = self.start_deployment(change_request)
        submit_manual_result(
            deployment.pk, result=result, comment="as the runbook says", by=self.omar
        )
        change_request.refresh_from_db()
        return change_request
