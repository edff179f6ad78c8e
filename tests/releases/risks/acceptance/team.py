"""A team with one deployed release, and the reports and forms with which risks arrive and are accepted."""

import io
import json
import re

from deployments.runner.deploy import run_deployment
from releases.actions.add_evidence import add_evidence
from tests import factories
from tests.deployments.advisories.mirror import record
from tests.deployments.inventory.feeds import advisory
from tests.deployments.inventory.reports import sbom
from tests.releases.team import Team
from tests.support.api_clients import create_api_client

DATABASE, CACHE = "aws_db_instance.main", "aws_elasticache_cluster.main"
ROUTES = ["standard change", "late arrival", "rebuild"]
PATCHES = {"largest_jump": "patch"}
MALWARE = "pkg:maven/org.example/stealer@1.0.0"
HARMLESS = "pkg:maven/org.example/harmless@1.0.0"


def plan(*deleted, actions=("delete",)):
    changes = [
        {
            "address": address,
            "type": address.partition(".")[0],
            "change": {"actions": actions if address in deleted else ["no-op"]},
        }
        for address in dict.fromkeys([DATABASE, CACHE, *deleted])
    ]
    return {"format_version": "1.2", "resource_changes": changes}


def gate(evidence, expression):
    return {"name": "check", "evidence": evidence, "expression": expression}


class RiskTeam(Team):
    """Ben writes the changes."""

    def __init__(self, *args, deployed=(), **options) -> None:
        super().__init__(*args, **options)
        self.first = self.ship(self.submit(*deployed))
        self.running = self.version

    def report(self, document, subject=None, *, by=None, name="ci"):
        """The padding makes each run another file."""
        content = json.dumps(document).encode() + b" " * next(self.numbers)
        stream = io.BytesIO(content)
        return add_evidence(subject or self.version, stream=stream, name=name, by=by or self.ci)

    def submit(self, *documents, authors=("ben",), **fields):
        self.version = self.build(*authors)
        for document in documents:
            self.report(document)
        return self.request(self.version, **fields)

    def rebuild(self, old):
        """Rerun the pipeline with only its tests."""
        digest, label = factories.digest(f"rebuild {old.pk}"), old.version.partition("+")[0]
        source = {"commit": old.commit, "authors": old.authors, "digest": digest, "rebuild": True}
        self.version = factories.version(
            self.project, old.artifact.name, label, kind=old.artifact.kind, by=self.ci, **source
        )
        self.upload(self.version)
        return self.version

    def publish_advisories(self, mirror, *exploited):
        """The deployed version's SBOM makes Gatehouse download the Maven feed."""
        self.report(sbom(HARMLESS), self.running, name="base")
        mirror.publish(advisory(), record("MAL-2026-1", "Maven", "org.example:stealer"))
        if exploited:
            mirror.set_exploited(*exploited)
        mirror.sync()

    def starts(self, request) -> bool:
        """Run the worker that would deploy it, before any other has evaluated it."""
        run_deployment(request.number, worker="celery@one")
        request.refresh_from_db()
        return request.deployments.exists()

    def get(self, request, path=""):
        return (
            create_api_client(self.ann)
            .get(f"/api/v1/change-requests/{request.number}/{path}")
            .json()
        )

    def get_risk(self, request, code):
        return next(row for row in self.get(request)["risks"] if row["code"] == code)

    def open_form(self, request, user, query=""):
        """Load the page, and return a function that submits its review form."""
        browser = self.browser(user)
        page = browser.get(f"/change-requests/{request.label}/{query}").text
        url, form = re.search(
            r'action="([^"]*/(?:approve|confirm)/)"(.*?)</form>', page, re.DOTALL
        ).groups()

        def submit():
            response = browser.post(url, read_hidden_fields(form), follow=True)
            assert response.status_code == 200
            request.refresh_from_db()
            return request.state

        return submit

    def review(self, request, user):
        return self.open_form(request, user)()


def read_hidden_fields(html):
    return dict(re.findall(r'type="hidden"[^>]*?name="(\w+)"\s+value="([^"]*)"', html))
