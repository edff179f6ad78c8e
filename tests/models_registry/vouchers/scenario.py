"""A team whose registry's new versions are requested automatically in a protected environment."""

from catalog.actions.add_identity import add_identity
from catalog.models import get_system_user
from deployments.runner.model_metrics import refresh_due_metrics
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.vouch import JobSource, vouch_for_version
from releases.actions.model_subscriptions import request_next_version, set_model_subscription
from releases.models import ChangeRecord, ChangeRequest, ModelSubscription
from tests.models_registry.scenario import RegistryScenario, register_trained_version
from tests.releases.team import Team, author

COMMIT = "c" * 40


class TrainingTeam(Team):
    """Ann and Ben are engineers, Mei trains as ``mei``, and Rita is the only model reviewer."""

    def __init__(
        self, writer, name="churn", preset="model-and-service", roles=(), **changes
    ) -> None:
        roles = [("rita", "risk"), ("mei", "data-scientist"), *roles]
        super().__init__(2, preset, protected=False, roles=roles, **changes)
        self.writer, self.name = writer, name
        self.project.environments.exclude(pk=self.production.pk).update(position=99)
        spec = RegistrySpec(tracking_url=writer.url, name_pattern=f"{name}*")
        registry = create_registry(self.project, "main", spec, by=self.admin)
        self.registry = RegistryScenario(self.project, registry)
        writer.model(name)
        self.registry.sync()
        set_model_subscription(self.registry.model(name), is_active=True, by=self.admin)
        self.link(self.mei, "mei")
        self.protect()

    def link(self, user, name: str) -> None:
        add_identity(user, kind="mlflow", value=name, by=get_system_user())

    def register(self, user="root", **run) -> int:
        """Register a version in the registry only."""
        metrics = [("accuracy", 0.9, 0)]
        return register_trained_version(self.writer, self.name, user=user, metrics=metrics, **run)

    def train(self, user="root", **run):
        number = self.register(user, **run)
        self.registry.sync()
        return self.registry.version(self.name, number)

    def vouch(self, version, by, **fields):
        return vouch_for_version(version, by=by, **fields)[0]

    def vouch_as_job(self, version, *authors: str, by=None, **fields):
        source = {"commit": COMMIT, "authors": [author(name) for name in authors]} | fields
        return self.vouch(version, by or self.ci, source=JobSource(**source))

    def request(self, *versions, **fields):
        return self._read_metrics(super().request(*versions, **fields))

    def request_automatically(self):
        request_next_version(ModelSubscription.objects.get().pk)
        return self._read_metrics(ChangeRequest.objects.latest("number"))

    def _read_metrics(self, request):
        refresh_due_metrics(self.registry.registry.pk)
        return self.refresh(request)

    def get_independence(self, request) -> str:
        return ChangeRecord.objects.get(pk=self.ship(request).pk).result["independent"]
