"""A model whose name is no valid artifact name, deployed by alias. Only version 1 has metrics."""

import io
import json

from django.conf import settings
from django.test import Client

from assurance.controls.checks import get_all_checks
from assurance.controls.evaluation import run_checks
from assurance.controls.scope import ControlScope
from catalog.actions.add_identity import add_identity
from catalog.models import Environment, get_system_user
from deployments.runner.model_metrics import refresh_due_metrics
from integrations.monitoring.actions.rules import create_rule
from integrations.monitoring.spec import RuleSpec
from models_registry.inventory.models import InventoryModel
from releases.actions.add_evidence import add_evidence
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.actions.review_card import review_model_card
from releases.actions.save_card import save_model_card
from releases.actions.submit import submit
from tests import factories
from tests.deployments.executors.alias.scenario import AliasScenario
from tests.deployments.executors.gitops.scenario import turn
from tests.factories import person
from tests.models_registry.inventory.helpers import save
from tests.models_registry.scenario import (
    RegistryScenario,
    register_trained_version,
    temporary_mlflow,
)
from tests.releases.model_card_scenario import CONTENT
from tests.releases.validation.helpers import condition, validate

NAME = "Crédit Risk [EU]"
_DATASET = {"name": "loans", "digest": "1" * 64, "source_type": "s3", "source": "s3://lake/loans"}
_RUN = {
    "metrics": [("accuracy", 0.93, 0)],
    "params": {"max_depth": 6},
    "datasets": [
        {"dataset": _DATASET, "tags": [{"key": "mlflow.data.context", "value": "training"}]}
    ],
    "tags": {
        "mlflow.source.git.commit": "a" * 40,
        "mlflow.source.git.dirty": "false",
        "gatehouse.image": f"trainer@sha256:{'2' * 64}",
    },
}


class Bank(AliasScenario):
    @classmethod
    def create(cls, scenario):
        for name, role in (("viktor", "validator"), ("dana", "data-scientist")):
            factories.member(name, scenario.project, role)
        with temporary_mlflow() as (server, writer):
            registry = RegistryScenario.make(server.url, scenario.project)
            writer.model(NAME)
            register_trained_version(writer, NAME, **_RUN)
            register_trained_version(writer, NAME)
            registry.sync()
            scenario.set_executor("alias", scenario.production)
            return cls(scenario, registry.save(server), None, NAME)

    @property
    def project(self):
        return self.scenario.project

    @property
    def record(self):
        return InventoryModel.objects.get(artifact=self.version(1).artifact)

    def submit(self, number=1):
        return self.scenario.submit(self.version(number), environment=self.scenario.production)

    def require(self, expression, **gate):
        self.scenario.policy("gated", gates=[{"name": "rule", "expression": expression, **gate}])

    def review_card(self, **options):
        ines = person("ines")
        card = save_model_card(self.version(1), CONTENT, owner=ines, risk_tier="high", by=ines).card
        review_model_card(card, revision=card.revision, by=person("viktor"), **options)

    def upload(self, kind, document):
        stream = io.BytesIO(json.dumps(document).encode())
        add_evidence(
            self.version(1), kind=kind, stream=stream, file_name="r.json", by=person("priya")
        )

    def deploy_governed(self):
        """Deploy version 1 to staging, and then to protected production under the model preset."""
        scenario = self.scenario
        link_trainer("tom")
        save(self.project, NAME, owner=person("ines"), purpose="Scores loan applications.")
        self.review_card()
        validate(
            self.record,
            by=person("viktor"),
            summary="Sound method.",
            conditions=[condition("ines")],
        )
        slices = [
            {"attribute": name, "value": value, "n": 600, "metrics": {"selection_rate": 0.5}}
            for name in ("sex", "age")
            for value in "ab"
        ]
        self.upload("fairness", {"schema": "gatehouse.fairness/v1", "slices": slices})
        rule = RuleSpec(
            name="accuracy",
            artifact=NAME,
            evidence="metrics",
            metric="accuracy",
            minimum=0.8,
            max_silence_hours=24,
        )
        create_rule(scenario.production, rule, by=factories.admin())
        scenario.set_executor("alias", scenario.staging)
        release = scenario.create_release(self.version(1))
        turn(scenario.request(release=release))
        preset = json.loads(
            (settings.BASE_DIR / "releases/policy_presets/eu-ai-act.json").read_text()
        )
        scenario.policy("models", scenario.production, **preset["document"])
        Environment.objects.filter(pk=scenario.production.pk).update(protected=True)
        request = submit(
            release, scenario.production, reason="The spring release.", by=person("priya")
        )
        refresh_due_metrics(self.version(1).model_version.model.registry_id)
        reevaluate(request.number, by=get_system_user())
        request = scenario.complete_dry_run(request.number)
        assert request.state == "awaiting_approval", request.blocking
        for name in ("dana", "viktor", "rashid"):
            approve(request.number, statement_digest=request.statement.digest, by=person(name))
        assert turn(request).state == "succeeded"
        return request


def link_trainer(username):
    add_identity(person(username), kind="mlflow", value="anna", by=factories.admin())


def sign_in(username="audrey"):
    client = Client()
    client.force_login(person(username))
    return client


def read_api(path, **query):
    headers = {"Authorization": f"Bearer {factories.token(person('audrey'))}"}
    return Client().get(f"/api/v1/{path}", query, headers=headers).json()


def find_exceptions(name):
    results = run_checks([get_all_checks()[name]], ControlScope(projects=("payments",)), whole=True)
    return [row.why for row in results[name].shown]
