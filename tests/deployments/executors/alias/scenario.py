"""A project whose production environment is deployed by moving an MLflow alias."""

from dataclasses import dataclass

from deployments.live_state.deployed_versions import get_deployed_state
from deployments.observation.display import get_live_states
from deployments.runner.polling import poll_target
from deployments.status.health import assess_health
from deployments.status.live_status import with_live_status
from models_registry.clients.registries.mlflow.databricks.tags import decode_tags
from models_registry.models import Finding
from releases.model_review.status_tags import write_status_tags
from tests.deployments.executors.gitops.scenario import turn
from tests.deployments.scenario import DeploymentScenario
from tests.models_registry.scenario import RegistryScenario, register_trained_version
from tests.support.mlflow_writer import MlflowWriter


@dataclass
class AliasScenario:
    scenario: DeploymentScenario
    model_project: RegistryScenario
    anna: MlflowWriter
    name: str

    @classmethod
    def make(cls, scenario, url, anna, name="credit-risk"):
        """Import a model with three versions, and give production an alias target."""
        model_project = RegistryScenario.make(url, scenario.project, name_pattern=f"{name}*")
        anna.model(name)
        for _ in range(3):
            register_trained_version(anna, name)
        model_project.sync()
        scenario.set_executor("alias", scenario.production)
        return cls(scenario, model_project, anna, name)

    def version(self, number, name=""):
        return self.model_project.version(name or self.name, number).artifact_version

    def request(self, number):
        return self.scenario.request(self.version(number), environment=self.scenario.production)

    def deploy(self, number):
        deployment = turn(self.request(number))
        assert deployment.state == "succeeded", deployment.reason
        return deployment

    def move(self, number):
        """Move the alias outside Gatehouse."""
        self.anna.alias(self.name, "champion", number)

    def fetch(self, call, **params):
        return self.anna.call("GET", call, name=self.name, **params)

    @property
    def champion(self):
        aliases = self.fetch("registered-models/get")["registered_model"].get("aliases", [])
        return next((int(row["version"]) for row in aliases if row["alias"] == "champion"), None)

    def tags(self, number):
        rows = self.fetch("model-versions/get", version=number)["model_version"].get("tags", [])
        return {row["key"]: row["value"] for row in rows}

    def get_decisions(self, fact="decision"):
        """Return one of production's decision tags for each of the three versions."""
        tags = [decode_tags(self.tags(number)) for number in (1, 2, 3)]
        return [own.get(f"gatehouse.production.{fact}") for own in tags]

    def write_statuses(self):
        """Do a worker's job, and return the status tags of the three versions."""
        write_status_tags(self.model_project.registry.pk)
        return [self.tags(number).get("gatehouse") for number in (1, 2, 3)]

    def poll(self):
        """Sync the registry, read the target, and return the unresolved findings."""
        self.model_project.sync()
        poll_target(self.scenario.production.target.pk)
        return list(Finding.objects.unsettled())

    @property
    def live_state(self):
        return get_live_states([self.scenario.production.pk])[self.scenario.production.pk]

    @property
    def health(self):
        production = with_live_status(self.scenario.project.environments).get(name="production")
        return assess_health(production, get_deployed_state(production.pk), []).status
