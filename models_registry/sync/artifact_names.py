"""Copy a model's names in its registry to its artifact. Call from inside an action."""

from django.db.models import F, Q, QuerySet

from catalog.models import Artifact, User
from catalog.workers.enqueue import RECHECK_PROJECT_TASK, REEVALUATE_PROJECT_TASK, enqueue_task
from models_registry.inventory.linking import release_registry_name, rename_record
from models_registry.models import RegisteredModel


def set_registry_names(artifact: Artifact, names: list[str], *, by: User) -> None:
    """Store the names, oldest first. A deleted or renamed model gives up the current one."""
    if names == [artifact.name]:
        return
    name = names[-1]
    in_use = Q(registry_name=name, registered_model__name=name, registered_model__gone_at=None)
    holders = artifact.project.artifacts.filter(Q(name=name) | in_use & ~Q(pk=artifact.pk))
    is_usable = "".join(name.split()).isprintable() and not holders.exists()
    if is_usable:
        release_registry_name(artifact, name, by=by)
    artifact.registry_name, artifact.registry_names = name if is_usable else "", names
    artifact.save(update_fields=["registry_name", "registry_names"])


def update_artifact_names(model: RegisteredModel, *, by: User) -> None:
    """Update an imported model's artifact and inventory record. Other gates may apply afterwards."""
    set_registry_names(model.artifact, [*model.former_names, model.name], by=by)
    rename_record(model.artifact, by=by)
    for task in (REEVALUATE_PROJECT_TASK, RECHECK_PROJECT_TASK):
        enqueue_task(task, model.artifact.project_id)


def find_models_with_outdated_names() -> QuerySet[RegisteredModel]:
    """Return the models that Gatehouse 0.4.0 or earlier imported or renamed, oldest first."""
    models = RegisteredModel.objects.exclude(name=F("artifact__name"), former_names=[])
    return models.filter(artifact__registry_names__len__lte=F("former_names__len")).order_by("pk")
