"""Load the measurements that versions had at an earlier time."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime

from django.db.models import Q, prefetch_related_objects

from catalog.models import ArtifactVersion
from releases.evidence.current_reports import group_by_version
from releases.model_review.comparison.version_data import (
    ModelVersionData,
    is_conclusive,
    load_version_data,
)
from releases.models import Evidence


def load_past_version_data(
    versions: Sequence[ArtifactVersion], *, at: datetime
) -> dict[int, ModelVersionData]:
    """Return the data by version ID, with the metrics and fairness reports that counted at that time."""
    current = load_version_data(versions, at=at)
    rows = (
        Evidence.objects.about_content(list(current))
        .without_monitoring()
        .with_labels()
        .valid(at)
        .filter(kind__in=("metrics", "fairness"), added_at__lte=at)
        .filter(Q(replaced_by=None) | Q(replaced_by__added_at__gt=at))
    )
    reports = group_by_version(filter(is_conclusive, rows))
    records = [data.record for data in current.values() if data.record]
    prefetch_related_objects(records, "earlier_metrics")
    return {
        pk: replace(
            data,
            metrics=reports[pk, "metrics"],
            fairness=reports[pk, "fairness"],
            registry_metrics=data.record.get_metrics_at(at) if data.record else None,
        )
        for pk, data in current.items()
    }
