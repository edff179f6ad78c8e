"""The metrics table of a model version's page."""

from typing import Any, Final

from catalog.models import User
from catalog.permissions import Permission, has_permission
from models_registry.display.metric_names import rank_metric
from models_registry.models import ModelVersion
from models_registry.sync.metric_updates import describe_changes

MAX_UPDATES: Final = 10


def build_metrics_context(version: ModelVersion, user: User, first: set[str]) -> dict[str, Any]:
    """Return the current values, and what the latest reads changed, newest first."""
    earlier = list(version.earlier_metrics.order_by("-id")[:MAX_UPDATES])
    later = [version.metrics, *(row.metrics for row in earlier)]
    project = version.model.registry.project
    return {
        "rows": sorted(
            version.metrics, key=lambda row: (row["key"] not in first, rank_metric(row["key"]))
        ),
        "updates": [
            (row, describe_changes(row.metrics, after))
            for row, after in zip(earlier, later, strict=False)
        ],
        "may_refresh": version.is_refreshable
        and has_permission(user, Permission.ADD_EVIDENCE, project),
    }
