"""Load the training metadata and measurements of artifact versions."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from functools import cached_property
from itertools import chain
from typing import Any, Final

from django.db.models import OuterRef, Q, QuerySet, Subquery
from django.utils import timezone

from catalog.models import ArtifactKind, ArtifactVersion
from common.db.compiled_query import compiled_query
from models_registry.clients.metrics import Metric, get_candidates, get_series
from models_registry.models import EarlierMetrics, ModelVersion
from models_registry.models.registry_kind import DEFAULT_KIND
from releases.evidence.current_reports import group_by_version, merge_reports
from releases.gates.measurements import MetricMeasurement, MetricMeasurementSet, float_to_decimal
from releases.gates.reproducibility import IMAGE_TAGS, Provenance
from releases.model_review.comparison.datasets import Dataset, collect_datasets
from releases.models import DATA_KINDS, Evidence
from report_formats.discovery import get_evidence_kind
from report_formats.outcomes import EvidenceOutcome

METRICS_SOURCE: Final = "metrics report"
FAIRNESS_SOURCE: Final = "fairness report"
_MAX_CLOCK_SKEW: Final = timedelta(hours=1)
_KINDS: Final = ("metrics", "fairness", *DATA_KINDS)


@dataclass(frozen=True)
class ModelVersionData:
    """The metadata and reports of one version. Excludes monitoring, expired and inconclusive reports."""

    version: ArtifactVersion
    record: ModelVersion | None = None
    metrics: Sequence[Evidence] = ()
    fairness: Sequence[Evidence] = ()
    """The latest report of each name, newest first. The same applies to ``metrics``."""
    replaced_metrics: Sequence[Evidence] = ()
    """The metrics reports that later ones replaced."""
    data: Sequence[Evidence] = ()
    """Reports on the training data: dvc.lock files and dataset reports."""
    other_reports: Mapping[str, Sequence[Evidence]] = field(default_factory=dict)
    """Reports of other kinds that gates compare, such as coverage."""
    registry_metrics: Sequence[Metric] | None = None
    """Used instead of the record's metrics, if set."""

    @cached_property
    def as_imported(self) -> ModelVersionData:
        """The data with the metrics that the record's snapshot digest covers."""
        imported = getattr(self.record, "imported_metrics", None)
        return self if imported is None else replace(self, registry_metrics=imported)

    @cached_property
    def measures(self) -> MetricMeasurementSet:
        """All measurements. Metrics reports take precedence, then fairness reports, then MLflow."""
        return MetricMeasurementSet.of(
            [
                *self._iter_report_measures(),
                *self._iter_slice_measures(),
                *self._iter_run_measures(),
            ]
        )

    def get_measures_for_kind(self, kind: str) -> MetricMeasurementSet:
        """Return the numeric facts of the combined reports of a kind."""
        rows = self.other_reports.get(kind, ())
        source = get_evidence_kind(kind).report
        return MetricMeasurementSet.of(
            MetricMeasurement(name, "", float_to_decimal(value), source, report=report.name)
            for report in (merge_reports(rows) if rows else ())
            for name, value in _iter_numbers(report.facts)
        )

    @property
    def reports(self) -> list[Evidence]:
        """The metrics and fairness reports."""
        return [*self.metrics, *self.fairness]

    @property
    def inputs(self) -> list[str]:
        """The digests of all measurement sources, which are part of the approval statement."""
        digests = [f"sha256:{report.sha256}" for report in self.reports]
        return [*digests, self.record.snapshot_digest] if self.record else digests

    @property
    def provenance_inputs(self) -> list[str]:
        """The digests of all provenance sources, which are part of the approval statement."""
        return [*self.inputs, *(f"sha256:{report.sha256}" for report in self.data)]

    @cached_property
    def datasets(self) -> list[Dataset]:
        """The reported training datasets."""
        return collect_datasets(self.record, self.data)

    @property
    def provenance(self) -> Provenance:
        """The reported origin of the version: commit, parameters, datasets and image."""
        record = self.record
        if record is None:
            is_image = self.version.artifact.kind == ArtifactKind.IMAGE
            image = f"{self.version.uri}@{self.version.digest}" if is_image else ""
            return Provenance(has_record=False, commit=self.version.commit, image=image)
        tags: Mapping[str, str] = record.run_tags
        files = [file["path"] for file in record.files]
        return Provenance(
            has_record=True,
            is_mlflow=record.model.registry.kind == DEFAULT_KIND,
            commit=record.git_commit,
            is_dirty=record.git_dirty,
            parameters=len(record.parameters),
            datasets=[
                {"name": dataset.name, "strength": dataset.strongest.strength}
                for dataset in self.datasets
            ],
            files=files if record.digest_proof.covers_files else None,
            image=next((tags[name] for name in IMAGE_TAGS if tags.get(name)), ""),
        )

    def _iter_report_measures(self) -> Iterator[MetricMeasurement]:
        replaced = self._collect_replaced_values()
        for report in self.metrics:
            texts = _get_texts(report)
            for name, value in _iter_numbers(report.facts):
                yield MetricMeasurement(
                    name,
                    "",
                    float_to_decimal(value),
                    METRICS_SOURCE,
                    dataset=texts.get("dataset", ""),
                    report=report.name,
                    environment=texts.get("environment", ""),
                    earlier=_get_extremes(replaced[name, texts.get("dataset", "")] - {value}),
                )

    def _collect_replaced_values(self) -> Mapping[tuple[str, str], set[float]]:
        """Return the values of the replaced metrics reports, by metric and dataset."""
        values: dict[tuple[str, str], set[float]] = defaultdict(set)
        for report in self.replaced_metrics:
            dataset = _get_texts(report).get("dataset", "")
            for name, value in _iter_numbers(report.facts):
                values[name, dataset].add(value)
        return values

    def _iter_slice_measures(self) -> Iterator[MetricMeasurement]:
        for report in self.fairness:
            facts: Mapping[str, Any] = report.facts
            dataset = facts["dataset"].get("digest") or facts["dataset"].get("name", "")
            for entry in facts["slices"]:
                slice_name = f"{entry['attribute']}={entry['value']}"
                for name, value in entry["metrics"].items():
                    yield MetricMeasurement(
                        name,
                        slice_name,
                        float_to_decimal(value),
                        FAIRNESS_SOURCE,
                        n=entry["n"],
                        dataset=dataset,
                        dataset_name=facts["dataset"].get("name", "")
                        if facts["dataset"].get("digest")
                        else "",
                        report=report.name,
                    )

    def _iter_run_measures(self) -> Iterator[MetricMeasurement]:
        if self.record is None:
            return
        training = {
            row.get("said", row["digest"])
            for row in self.record.datasets
            if row.get("context", "").startswith("train")
        }
        latest: dict[tuple[str, ...], Metric] = {}
        for metric in (
            self.record.metrics if self.registry_metrics is None else self.registry_metrics
        ):
            latest.setdefault(get_series(metric), metric)  # 0.4.0 stored one entry per run
        # Keras logs `accuracy` for the training data and `val_accuracy` for the rest, both without a dataset.
        names = {str(metric["key"]) for metric in latest.values()}
        for metric in chain.from_iterable(map(get_candidates, latest.values())):
            source = f"{self.record.model.registry.product.label} run"
            # MLflow has no slices, so they are encoded in the name: auc__region=north.
            name, _, slice_name = str(metric["key"]).partition("__")
            is_slice = bool(name) and "=" in slice_name
            value = metric["value"]
            is_fit_score = f"val_{metric['key']}" in names and not metric.get("dataset")
            yield MetricMeasurement(
                name if is_slice else str(metric["key"]),
                slice_name if is_slice else "",
                None if value is None else float_to_decimal(value),
                f"{source} {metric['run'][:8]}" if metric.get("run") else source,
                raw_value=metric.get("said", ""),
                dataset=metric.get("dataset_digest") or metric.get("dataset", ""),
                dataset_name=metric.get("dataset", "") if metric.get("dataset_digest") else "",
                is_from_registry=True,
                has_training_context=metric.get("dataset_digest") in training or is_fit_score,
                measured_at=self._get_time(metric),
                earlier=tuple(map(float_to_decimal, metric.get("earlier", ()))),
            )

    def _get_time(self, metric: Metric) -> datetime:
        """The client supplies the time, so one that is missing or far ahead counts as the import's."""
        seconds = metric.get("at", 0) / 1000
        is_plausible = 0 < seconds < (timezone.now() + _MAX_CLOCK_SKEW).timestamp()
        return datetime.fromtimestamp(seconds, UTC) if is_plausible else self.version.registered_at


def load_version_data(
    versions: Sequence[ArtifactVersion], *, at: datetime | None, kinds: Collection[str] = ()
) -> dict[int, ModelVersionData]:
    """Return the data by version ID, in two queries. Expects the versions' artifacts to be loaded.

    Args:
        kinds: Additional evidence kinds to load.
        at: Exclude reports that have expired by this time. If None, expiry is ignored.
    """
    if not versions:
        return {}
    ids = [version.pk for version in versions]
    by_version = {record.artifact_version_id: record for record in _load_records(ids)}
    rows = _load_reports(ids, [*_KINDS, *kinds])
    reports = group_by_version(row for row in rows if _is_usable(row, at))
    replaced = group_by_version(row for row in rows if row.replaced_by_id)
    return {
        version.pk: ModelVersionData(
            version=version,
            record=by_version.get(version.pk),
            metrics=reports[version.pk, "metrics"],
            fairness=reports[version.pk, "fairness"],
            replaced_metrics=replaced[version.pk, "metrics"],
            other_reports={kind: reports[version.pk, kind][::-1] for kind in kinds},
            data=[report for kind in DATA_KINDS for report in reports[version.pk, kind]],
        )
        for version in versions
    }


def _is_usable(row: Evidence, at: datetime | None) -> bool:
    """Return whether the report is usable. An expired report does not fall back to an older one."""
    if row.replaced_by_id:
        return False
    return is_conclusive(row) and (at is None or row.valid_until is None or row.valid_until > at)


def is_conclusive(row: Evidence) -> bool:
    """Return whether the report passed or failed, as opposed to being an error or inconclusive."""
    return row.outcome not in {EvidenceOutcome.ERROR, EvidenceOutcome.INCONCLUSIVE}


def _get_texts(report: Evidence) -> dict[str, str]:
    return {name: text for name, text in report.facts.items() if isinstance(text, str)}


def _get_extremes(values: Collection[float]) -> tuple[Decimal, ...]:
    if not values:
        return ()
    return tuple(map(float_to_decimal, sorted({min(values), max(values)})))


def _iter_numbers(facts: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, float]]:
    for name, value in facts.items():
        if isinstance(value, Mapping):
            yield from _iter_numbers(value, f"{prefix}{name}.")
        elif isinstance(value, int | float) and not isinstance(value, bool):
            yield f"{prefix}{name}", value


@compiled_query("model", "model__registry")
def _load_records(ids: list[int]) -> QuerySet[ModelVersion]:
    earlier = EarlierMetrics.objects.filter(version=OuterRef("pk")).values("metrics")
    return ModelVersion.objects.filter(artifact_version__in=ids).annotate(
        imported_metrics=Subquery(earlier.order_by("id")[:1])
    )


@compiled_query()
def _load_reports(ids: list[int], kinds: list[str]) -> QuerySet[Evidence]:
    reports = Evidence.objects.without_monitoring().with_labels().about_content(ids)
    return reports.filter(Q(replaced_by=None) | Q(kind="metrics"), kind__in=kinds).order_by("-id")
