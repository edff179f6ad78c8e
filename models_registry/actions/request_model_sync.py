"""Request an immediate sync of one model."""

from django.db import transaction
from django.utils import timezone

from catalog.models import Project, User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from models_registry.models import Hint, ModelVersion
from models_registry.sync.lookup import find_model, find_sources
from models_registry.sync.metric_updates import schedule_metric_refresh
from models_registry.sync.queue import enqueue_hint_sync


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def request_model_sync(project: Project, name: str, number: int, *, by: User) -> None:
    """Queue a sync of the model, as a webhook does, and a read of the version's metrics.

    Raises:
        NotPermitted: The user cannot create releases.
        InvalidInput: The name is ambiguous.
    """
    require_permission(Permission.CREATE_RELEASE, by, project)
    if model := find_model(project, name):
        # A rerun finds its earlier request, so no submission would read the metrics.
        schedule_metric_refresh(ModelVersion.objects.filter(model=model, number=number))
    for registry, model_name in find_sources(project, name).items():
        Hint.objects.update_or_create(
            registry=registry, model_name=model_name, defaults={"given_at": timezone.now()}
        )
        enqueue_hint_sync(registry.pk)
