"""A team whose hosts report what runs in its protected production environment."""

from django.utils import timezone

from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.update_environment import update_environment
from catalog.models import ConfigChange
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.start_report_only import start_report_only
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.actions.time_out_deployment import time_out_deployment
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.runner.deploy import run_deployment
from deployments.status.health import assess_health
from deployments.status.live_status import with_live_status
from models_registry.models import Finding
from tests import factories
from tests.releases.team import Team
from tests.support.api_clients import create_api_client

PAGE = "/projects/orders/environments/production/"
API = f"/api/v1{PAGE}"
OTHER_DIGEST = factories.digest("changed by hand")


class SnapshotTeam(Team):
    """Max and Mia administer the project."""

    def __init__(self, **changes) -> None:
        super().__init__(roles=[("max", "project-admin"), ("mia", "project-admin")], **changes)
        self.host = create_api_client(self.ci, ["snapshots"])
        self.reader, self.manager = create_api_client(self.admin), create_api_client(self.max)

    def deploy(self, *artifacts: str, **fields) -> list:
        versions = [self.build("ben", artifact=name, **fields) for name in artifacts]
        self.last_request = self.ship(self.request(*versions))
        return versions

    def fail(self, version, *, times_out=False):
        """Return the version's request, after its deployment has failed or errored."""
        request = self.request(version)
        self.approve(request, self.cai)
        run_deployment(request.number, worker="celery@one")
        pk = request.deployments.get().pk
        if times_out:
            request.deployments.update(give_up_at=timezone.now())
            time_out_deployment(pk)
        else:
            submit_manual_result(pk, result="failed", comment="Disk full.", by=self.ann)
        return request

    def use_report_only(self) -> None:
        set_target(self.production, TargetSpec(executor="pipeline"), by=self.admin)
        update_environment(self.production, report_only=True, by=self.admin)

    def deploy_without_release(self) -> None:
        start_report_only(self.production, release="9.9", token="t" * 32, by=self.ci)

    def report(self, *items, source="web-1", status=201, client=None, **fields) -> dict:
        """Each item is a version, or the fields of an item."""
        artifacts = [
            item if isinstance(item, dict) else {"digest": item.digest, "uri": item.uri}
            for item in items
        ]
        body = {"source": source, "artifacts": artifacts, **fields}
        response = (client or self.host).post(f"{API}snapshots/", body, format="json")
        assert response.status_code == status, response.text
        return response.json()

    def propose(self, path: str, **fields) -> dict:
        response = self.manager.post(
            f"{API}{path}", {"reason": "Shut down.", **fields}, format="json"
        )
        assert response.status_code == 202, response.text
        return response.json()

    def review(self, proposal: dict, by=None) -> None:
        change = ConfigChange.objects.get(pk=proposal["config_change"])
        assert approve_config_change(change, by=by or self.mia).state == "applied"

    def retire(self, artifact: str) -> None:
        self.review(self.propose("retire-artifact/", artifact=artifact))

    def get(self, path: str = API, **query) -> dict:
        response = self.reader.get(path, query)
        assert response.status_code == 200, response.text
        return response.json()

    def get_page(self, path: str = PAGE) -> str:
        response = self.browser(self.admin).get(path)
        assert response.status_code == 200
        return response.text

    def get_change_report(self) -> dict:
        return self.get(
            "/api/v1/audit/change-report/", tier="production", until=timezone.now().isoformat()
        )

    @property
    def findings(self) -> list[tuple[str, str]]:
        return sorted(Finding.objects.unsettled().values_list("kind", "place"))

    @property
    def health(self) -> str:
        environment = with_live_status(self.project.environments.all()).get(name="production")
        return assess_health(environment, get_deployed_state(environment.pk), []).status
