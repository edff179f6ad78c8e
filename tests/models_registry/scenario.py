"""Test scenario with a project that imports models from MLflow."""

import os
from contextlib import closing, contextmanager
from dataclasses import dataclass

from django.utils import timezone

from audit.models import Event
from catalog.models import Artifact, Project
from models_registry.actions.change_registry import change_registry
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.clients.registries.mlflow import transport
from models_registry.models import (
    AliasOrder,
    Finding,
    Hint,
    ModelVersion,
    RegisteredModel,
    Registry,
    Sync,
)
from models_registry.models.registry import REGISTRY_SETTINGS
from models_registry.workers import registry_sync
from tests import factories
from tests.support.fake_mlflow import FakeMlflow
from tests.support.mlflow_writer import MlflowWriter

MLMODEL = """
flavors:
  python_function: {loader_module: mlflow.sklearn, python_version: 3.11.7}
  sklearn: {pickled_model: model.skops, sklearn_version: 1.9.1}
signature:
  inputs: '[{"type": "double", "name": "income", "required": true}]'
  outputs: '[{"type": "tensor", "tensor-spec": {"dtype": "int64", "shape": [-1]}}]'
  params: null
run_id: 0123
"""


@dataclass
class RegistryScenario:
    """A project and its model registry."""

    project: Project
    registry: Registry
    server_data: dict | None = None

    @staticmethod
    def make_project():
        return factories.staffed_project("credit")

    @classmethod
    def make(cls, url, project=None, **spec):
        project = project or cls.make_project()
        registry = create_registry(
            project, "main", RegistrySpec(tracking_url=url, **spec), by=factories.person("oskar")
        )
        return cls(project, registry)

    def save(self, fake_mlflow):
        """Keep the fake server's data, so that a cached fixture can outlive the server."""
        self.server_data = fake_mlflow.export()
        return self

    def resume(self, fake_mlflow):
        """Continue a saved scenario on another fake server."""
        fake_mlflow.load(self.server_data)
        Registry.objects.filter(pk=self.registry.pk).update(tracking_url=fake_mlflow.url)
        self.registry.refresh_from_db()
        return self

    def sync(self, **options):
        """Sync the registry and read the files of new versions."""
        assert registry_sync.sync(self.registry.pk, **options)
        registry_sync.scan_pending_version_files(self.registry.pk)
        return self.state

    def make_due(self):
        """Make pending imports and alias updates due now."""
        ModelVersion.objects.update(intake_due_at=timezone.now())
        AliasOrder.objects.update(try_at=timezone.now())

    def change(self, **changes):
        """Update the registry as the project administrator."""
        current = {name: getattr(self.registry, name) for name in REGISTRY_SETTINGS}
        spec = RegistrySpec(**{**current, **changes})
        self.registry = change_registry(self.registry, spec, by=factories.person("oskar"))

    def hint(self, name):
        """Sync one model, as after a webhook."""
        Hint.objects.create(registry=self.registry, model_name=name)
        self.process_hints()

    def process_hints(self):
        """Process pending webhook hints as a worker would."""
        assert registry_sync.process_sync_hints(self.registry.pk)
        registry_sync.scan_pending_version_files(self.registry.pk)

    def end_lease(self):
        """Expire the sync lease of a dead worker."""
        Sync.objects.update(lease_until=timezone.now())

    def reconnect_and_sync(self):
        """Sync the registry over new connections."""
        transport.get_session(os.getpid()).close()
        return self.sync()

    @property
    def names(self):
        models = RegisteredModel.objects.filter(registry=self.registry, gone_at=None)
        return list(models.order_by("name").values_list("name", flat=True))

    @property
    def state(self):
        return Sync.objects.get(pk=self.registry.pk)

    def model(self, name):
        return RegisteredModel.objects.get(registry=self.registry, name=name, gone_at=None)

    def version(self, name, number=1):
        return ModelVersion.objects.select_related("model", "artifact_version").get(
            model__registry=self.registry, model__name=name, number=number
        )

    @property
    def findings(self):
        return [finding.kind for finding in Finding.objects.order_by("pk")]

    def events(self, *types):
        events = Event.objects.filter(type__startswith="models_registry.").order_by("pk")
        return list(
            (events.filter(type__in=types) if types else events).values_list("type", flat=True)
        )


@contextmanager
def temporary_mlflow():
    """Yield a fake server and a client that writes to it, for a cached fixture."""
    fake_mlflow = FakeMlflow()
    try:
        with closing(MlflowWriter(fake_mlflow.url)) as anna:
            yield fake_mlflow, anna
    finally:
        fake_mlflow.stop()


def save_imported_model(project, versions, *, has_disk=False):
    """Return a saved scenario that has imported ``credit-risk``."""
    with temporary_mlflow() as (fake_mlflow, anna):
        fake_mlflow.has_disk = has_disk
        model_project = RegistryScenario.make(fake_mlflow.url, project)
        anna.model("credit-risk")
        for _ in range(versions):
            register_trained_version(anna)
        model_project.sync()
        return model_project.save(fake_mlflow)


def create_model(project, name="credit-risk", **facts):
    """Create an imported model without an MLflow server."""
    registry = Registry.objects.filter(project=project).first() or create_registry(
        project,
        "main",
        RegistrySpec(tracking_url="https://mlflow.example.com"),
        by=factories.admin(),
    )
    artifact = Artifact.objects.create(project=project, name=name, kind="model")
    return RegisteredModel.objects.create(
        registry=registry, artifact=artifact, name=name, fingerprint="0", **facts
    )


def register_trained_version(writer, name="credit-risk", *, files=True, **run):
    """Create a run, upload its model files to MLflow and register a version."""
    run_id = writer.run(**run)
    source = f"mlflow-artifacts:/0/{run_id}/artifacts/model"
    if files:
        writer.file(f"0/{run_id}/artifacts/model/MLmodel", MLMODEL.encode())
        writer.file(f"0/{run_id}/artifacts/model/model.skops", b"weights of " + run_id.encode())
        writer.file(f"0/{run_id}/artifacts/model/env/requirements.txt", b"scikit-learn==1.9.1\n")
    return writer.version(name, source=source, run_id=run_id)
