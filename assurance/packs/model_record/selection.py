"""Turn a model's name into a scope."""

from dataclasses import replace

from assurance.packs.errors import PackRequestError
from assurance.packs.scope import PackScope
from models_registry.inventory.models import InventoryModel


def resolve_model_scope(scope: PackScope) -> PackScope:
    """Add the model's record, if the scope has a model. Check access first.

    Raises:
        PackRequestError: The model does not exist, or the scope has other filters.
    """
    if scope.model is None:
        return scope
    if not scope.project:
        raise PackRequestError("Select the model's project.", field="project")
    for name in ("tier", "environment", "change_requests", "since", "until", "control"):
        if getattr(scope, name):
            raise PackRequestError(
                "A model's record covers its whole history. Leave this field empty.", field=name
            )
    record = InventoryModel.objects.filter(project__slug=scope.project).named(scope.model).first()
    if record is None:
        raise PackRequestError(
            f"The inventory of {scope.project} has no model {scope.model!r:.80}.", field="model"
        )
    return replace(scope, model=record.name, inventory_model=record.pk)
