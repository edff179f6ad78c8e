"""Find where a model version is in use."""

from catalog.models import Environment
from models_registry.hooks import VERSION_ENVIRONMENTS
from models_registry.models import AliasOrder, ModelVersion


def get_serving_environments(version: ModelVersion) -> list[Environment]:
    """Return the environments that run the version, or whose latest alias order is for it."""
    newest = (
        AliasOrder.objects.filter(model_id=version.model_id)
        .order_by("environment_id", "-pk")
        .distinct("environment_id")
        .select_related("environment__project")
    )
    serving = {order.environment for order in newest if order.version_id == version.pk}
    if version.artifact_version_id is not None:
        rows = Environment.objects.in_use().filter(project=version.model.registry.project_id)
        deployed = VERSION_ENVIRONMENTS.load()(list(rows.select_related("project")))
        serving.update(deployed.get(version.artifact_version_id, ()))
    return sorted(serving, key=lambda environment: environment.pk)
