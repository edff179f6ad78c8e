"""A team whose hosts report what runs in its protected production environment."""

from django.utils import timezone

from catalog.actions.decide_config_change import approve_config_change
from catalog.models import ConfigChange
from deployments.live_state.deployed_versions import get_deployed_state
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
