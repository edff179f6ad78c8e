"""A project with two production environments, in which only rollbacks need an approver."""

from django.test import Client

from deployments.actions.set_target import TargetSpec, set_target
from integrations.alerts.actions.create_source import create_alert_source
from releases.actions.activate_policy import activate_policy
from tests import factories
from tests.deployments.scenario import NO_APPROVALS_POLICY
from tests.guarantees.environment_state.targets import ClusterTarget, PipelineTarget
from tests.support.api_clients import create_api_client

CLUSTER, PIPELINE = ENVIRONMENTS = ("cluster", "pipeline")
ON_CALL = {"name": "on-call", "roles": ["operator"], "required": 1}


class Company:
    """Created once. Each run changes it inside a savepoint."""

    def __init__(self) -> None:
        self.admin = admin = factories.admin()
        self.project = factories.project(
            environments=[(name, "production") for name in ENVIRONMENTS]
        )
        self.environments = {row.name: row for row in self.project.environments.all()}
        self.requester = factories.member("priya", self.project, "release-manager")
        self.approver = factories.member("otto", self.project, "operator")
        self.ci = factories.service_account(self.project, "payments-ci").user
        self.targets = {CLUSTER: ClusterTarget(), PIPELINE: PipelineTarget(self.ci)}
        policy = factories.policy(
            "on-call", NO_APPROVALS_POLICY | {"rollback": {"approvals": [ON_CALL]}}
        )
        for name, environment in self.environments.items():
            activate_policy(environment, policy, by=admin)
            set_target(environment, TargetSpec(executor=self.targets[name].executor), by=admin)
        self.alert_source, _ = create_alert_source(
            name="monitor", kind="alertmanager", project=self.project, reaction="rollback", by=admin
        )
        self.api, self.browser = create_api_client(admin), Client()
        self.api.raise_request_exception = True
        self.browser.force_login(admin)

    def read_api(self, path: str, **query):
        response = self.api.get(f"/api/v1/{path}", query)
        assert response.status_code == 200, response.text
        return response.json()

    def read_page(self, path: str, **query) -> str:
        response = self.browser.get(path, query)
        assert response.status_code == 200, path
        return response.text
