"""A project whose pipeline builds, reports and requests, and what its approvers then see."""

import html
import io
import sys

from django.test import Client
from django.utils.html import strip_tags

from catalog.models import get_system_user
from releases.actions.add_evidence import add_evidence
from releases.actions.reevaluate import reevaluate
from releases.actions.submit import submit
from tests import factories
from tests.portal.pages.sample_project import PASSED, World
from tests.support.api_clients import create_api_client

DEFINITIONS = {
    "prompt": {"template": "Answer briefly."},
    "hosted_model": {"provider": "Example AI", "model_id": "chat-2"},
}


class RiskScenario:
    def __init__(self, world: World) -> None:
        self.world, self.numbers = world, iter(range(sys.maxsize))
        self.ci = factories.service_account(world.project).user
        self.author = {"name": "Olga", "email": factories.person("olga").email}
        self.api, self.browser = create_api_client(world.tom), Client()
        self.browser.force_login(world.tom)

    def activate(self, **document) -> None:
        self.world.policy(f"policy-{next(self.numbers)}", **document)

    def protect(self) -> None:
        self.world.project.environments.update(protected=True)

    def build(self, artifact="orders", *, report=PASSED, **fields):
        if definition := DEFINITIONS.get(fields.get("kind")):
            fields |= {"definition": definition, "digest": "", "uri": ""}
        version = self.world.version(
            artifact, **{"by": self.ci, "authors": [self.author], **fields}
        )
        if report:
            self.upload(version, report)
        return version

    def upload(self, subject, report, *, kind="junit", by=None):
        stream = io.BytesIO(report)
        return add_evidence(subject, kind=kind, stream=stream, name="unit", by=by or self.ci)

    def request(self, *versions, release=None, environment=None, **fields):
        release = release or self.world.release(*versions, tested=False)
        return submit(release, environment or self.world.staging, by=self.ci, **fields)

    def get(self, request) -> dict:
        """Return the request from the API, after a worker has evaluated it."""
        reevaluate(request.number, by=get_system_user())
        return self.api.get(f"/api/v1/change-requests/{request.number}/").json()

    def get_risks(self, request) -> dict[str, str]:
        return {risk["code"]: risk["message"] for risk in self.get(request)["risks"]}

    def read(self, url: str) -> str:
        response = self.browser.get(url)
        assert response.status_code == 200
        return " ".join(html.unescape(strip_tags(response.text)).split())

    def read_overview(self, request) -> str:
        return self.read(f"/change-requests/{request.label}/")
