"""A protected production environment with manual deployments, standard patches and free rollbacks."""

import io

from catalog.actions.update_environment import update_environment
from deployments.actions.submit_manual_result import submit_manual_result
from releases.actions.add_evidence import add_evidence
from releases.actions.approve import approve
from releases.actions.create_release import create_release
from releases.actions.reevaluate import reevaluate
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.scenario import run
from tests.releases.scenario import SECURITY, junit


class Production:
    """Priya manages releases, Sofia approves for security, Oskar administers, and CI builds."""

    def __init__(self, scenario, *, protect=True, **policy):
        self.scenario, self.project, self.environment = (
            scenario,
            scenario.project,
            scenario.production,
        )
        self.ci = factories.service_account(self.project, "pipeline").user
        scenario.set_executor("manual", self.environment)
        defaults = {
            "approvals": [SECURITY],
            "standard": {"largest_jump": "patch"},
            "rollback": {"approvals": []},
        }
        policy = {name: value for name, value in (defaults | policy).items() if value is not None}
        scenario.policy("governed", **policy)
        if protect:
            self.protect()

    def __getattr__(self, username):
        if username not in factories.SAMPLE_USERS:
            raise AttributeError(username)
        return factories.person(username)

    def protect(self):
        self.environment = update_environment(self.environment, protected=True, by=self.oskar)

    def version(self, **fields):
        authors = [{"email": self.tom.email}]
        return self.scenario.version(**{"by": self.ci, "authors": authors} | fields)

    def model(self, **fields):
        return self.scenario.model(
            **{"by": self.ci, "authors": [{"email": self.tom.email}]} | fields
        )

    def upload(self, version, *, failed=0, by=None):
        stream = io.BytesIO(junit(failed=failed))
        return add_evidence(version, kind="junit", name="unit", stream=stream, by=by or self.ci)

    def release(self, version, by=None):
        name = f"r{self.project.releases.count() + 1}"
        return create_release(
            self.project, version=name, artifact_versions=[version.pk], by=by or self.ci
        )

    def submit(self, version=None, *, release=None, by=None, **fields):
        release = release or self.release(version or self.version())
        return self.scenario.submit(
            release=release, environment=self.environment, by=by or self.ci, **fields
        )

    def refresh(self, request):
        reevaluate(request.number, by=self.ci)
        return self.scenario.complete_dry_run(request.number)

    def approve(self, request, by=None):
        digest = ChangeRequest.objects.get(pk=request.pk).statement.digest
        return approve(request.number, statement_digest=digest, by=by or self.sofia)

    def deploy(self, request):
        if request.state == "awaiting_approval":
            request = self.approve(request)
        submit_manual_result(run(request).pk, result="succeeded", comment="done", by=self.priya)
        request.refresh_from_db()
        assert request.state == "deployed"
        return request
