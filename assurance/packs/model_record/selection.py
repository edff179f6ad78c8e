"""Turn a model's name into a scope. It lists the change requests, which every verifier understands."""

from dataclasses import replace

from assurance.packs.errors import PackRequestError
from assurance.packs.scope import MAX_CHANGE_REQUESTS, PackMode, PackScope
from models_registry.inventory.models import InventoryModel
from releases.models import ChangeRequest


def resolve_model_scope(scope: PackScope) -> PackScope:
    """Add the model's record and change requests, if the scope has a model. Check access first.

    Raises:
        PackRequestError: The model does not exist, or the scope has other filters.
    """
    if scope.model is None:
        return scope
    if not scope.project:
        raise PackRequestError("Select the model's project.", field="project")
    for name in ("environment", "change_requests", "since", "until", "control"):
        if getattr(scope, name):
            raise PackRequestError(
                "A model's record covers its whole history. Leave this field empty.", field=name
            )
    if scope.mode == PackMode.FULL:
        raise PackRequestError("A model's record cannot include the full audit log.", field="mode")
    record = InventoryModel.objects.filter(project__slug=scope.project).named(scope.model).first()
    if record is None:
        raise PackRequestError(
            f"The inventory of {scope.project} has no model {scope.model!r:.80}.", field="model"
        )
    changes = ChangeRequest.objects.filter(
        release__artifact_versions__artifact__inventory_model=record
    )
    numbers = tuple(changes.order_by("number").values_list("number", flat=True))
    if len(numbers) > MAX_CHANGE_REQUESTS:
        raise PackRequestError(
            f"The model has more than {MAX_CHANGE_REQUESTS:,} change requests. Export its project instead.",
            field="model",
        )
    return replace(scope, model=record.name, inventory_model=record.pk, change_requests=numbers)
