"""Request that a version's metrics and plots are read from its registry again."""

from django.db import transaction

from audit.recording.record import record
from catalog.errors import InvalidState
from catalog.models import User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from models_registry.audit_events import ModelEvent
from models_registry.models import ModelVersion
from models_registry.sync.metric_updates import schedule_metric_refresh


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def request_metric_refresh(version: ModelVersion, *, by: User) -> None:
    """Queue the read.

    Raises:
        NotPermitted: The user lacks ``add_evidence``.
        InvalidState: The version's metrics cannot be read again.
    """
    rows = ModelVersion.objects.filter(pk=version.pk)
    locked = rows.refreshable().select_for_update(of=("self",), no_key=True).first()
    require_permission(Permission.ADD_EVIDENCE, by, version.model.registry.project)
    if locked is None:
        raise InvalidState(
            f"Cannot refresh the metrics of {version}. That needs an enabled MLflow registry, and an "
            "imported version with a run or a logged model."
        )
    record(ModelEvent.METRIC_REFRESH_REQUESTED, subject=version, by=by)
    rows.update(plots_fingerprint="")
    schedule_metric_refresh(rows)
