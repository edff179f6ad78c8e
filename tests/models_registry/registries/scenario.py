"""Helpers for tests of registries other than MLflow."""

from urllib.parse import urlsplit

from catalog.secrets.actions import set_secret
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.models import ModelVersion
from models_registry.sync.aliases import queue_alias_updates
from models_registry.workers import registry_sync
from models_registry.workers.pre_deployment_check import verify_model_versions
from releases.actions.create_release import create_release
from tests import factories
from tests.models_registry.scenario import RegistryScenario


def add_registry(project, kind, url, secret="", **spec):
    """Add a registry whose credentials are a project secret."""
    by = factories.person("oskar")
    if secret:
        set_secret(project, name="registry", value=secret, hosts=[urlsplit(url).hostname], by=by)
    spec = RegistrySpec(tracking_url=url, credentials="registry" if secret else "", **spec)
    return RegistryScenario(project, create_registry(project, "main", spec, kind=kind, by=by))


def check(version):
    """Run the pre-deployment check, and return the version with its result."""
    rows = ModelVersion.objects.filter(pk=version.pk)
    rows.update(confirmed_at=None)
    verify_model_versions(rows)
    return rows.get()


def finish_deployment(model_project, version, environment="production"):
    """Do what follows a verified deployment of the version."""
    release = create_release(
        model_project.project,
        version=f"{environment}-{version.number}",
        artifact_versions=[version.artifact_version_id],
        by=factories.person("priya"),
    )
    target = model_project.project.environments.get(name=environment)
    queue_alias_updates(target, release.pk, change_request=7)
    registry_sync.apply_pending_alias_updates(model_project.registry.pk)
    model_project.sync()
