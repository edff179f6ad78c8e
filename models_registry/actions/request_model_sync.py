"""Request an immediate sync of one model."""

from django.db import transaction
from django.utils import timezone

from catalog.models import Project, User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from models_registry.models import Hint
from models_registry.sync.lookup import find_sources
from models_registry.sync.queue import enqueue_hint_sync


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def request_model_sync(project: Project, name: str, *, by: User) -> None:
    """Queue a sync of the model, as a webhook does. The sync audits what it finds.

    Raises:
        NotPermitted: The user cannot create releases.
        InvalidInput: The name is ambiguous.
    """
    require_permission(Permission.CREATE_RELEASE, by, project)
    for registry, model_name in find_sources(project, name).items():
        Hint.objects.update_or_create(
            registry=registry, model_name=model_name, defaults={"given_at": timezone.now()}
        )
        enqueue_hint_sync(registry.pk)
