"""Give a model that an earlier release imported its name from the registry."""

from django.db import transaction

from catalog.models import User
from common.governance import Safeguard, governed
from models_registry.sync.artifact_names import (
    find_models_with_outdated_names,
    update_artifact_names,
)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def adopt_registry_name(model_id: int, *, by: User) -> None:
    """Update the model's artifact, and merge its duplicate inventory records. Idempotent."""
    models = find_models_with_outdated_names().select_for_update(no_key=True, skip_locked=True)
    if model := models.filter(pk=model_id).first():
        update_artifact_names(model, by=by)
