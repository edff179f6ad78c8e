"""Load the training metadata and measurements of artifact versions."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from functools import cached_property
from typing import Any, Final

from catalog.models import ArtifactKind, ArtifactVersion
from models_registry.models import DigestBasis, ModelVersion
from releases.comparing.datasets import Dataset, datasets_of
from releases.gates.measures import Measure, Measures, number_of
from releases.gates.reproducible import IMAGE_TAGS, Provenance
from releases.models import DATA_KINDS, Evidence
from releases.outcomes import EvidenceOutcome
from releases.parsers.known import kind_named
from releases.standing_reports import group_by_version, together

METRICS: Final = "metrics report"
FAIRNESS: Final = "fairness report"
MLFLOW: Final = "MLflow run"
_KINDS: Final = ("metrics", "fairness", *DATA_KINDS)


@dataclass(frozen=True)
class Known:
    """The metadata and reports of one version. Expired and inconclusive reports are excluded."""

    version: ArtifactVersion
    record: ModelVersion | None = None
    metrics: Sequence[Evidence] = ()
    fairness: Sequence[Evidence] = ()
    """The latest report of each name, newest first. The same applies to ``metrics``."""
    data: Sequence[Evidence] = ()
    """Reports on the training data: dvc.lock files and dataset reports."""
    others: Mapping[str, Sequence[Evidence]] = field(default_factory=dict)
    """Reports of other kinds that gates compare, such as coverage."""

    @cached_property
    def measures(self) -> Measures:
        """All measurements. Metrics reports take precedence, then fairness reports, then MLflow."""
        return Measures.of([*self._reported(), *self._by_slice(), *self._logged()])

    def measured_by(self, kind: str) -> Measures:
        """Return the numeric facts of the combined reports of a kind."""
        rows = self.others.get(kind, ())
        source = kind_named(kind).report
        return Measures.of(
            Measure(name, "", number_of(value), source, report=report.name)
            for report in (together(rows) if rows else ())
            for name, value in _numbers(report.facts)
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
    def origins(self) -> list[str]:
        """The digests of all provenance sources, which are part of the approval statement."""
        return [*self.inputs, *(f"sha256:{report.sha256}" for report in self.data)]

    @cached_property
    def datasets(self) -> list[Dataset]:
        """The reported training datasets."""
        return datasets_of(self.record, self.data)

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
            commit=record.git_commit,
            is_dirty=record.git_dirty,
            parameters=len(record.parameters),
            datasets=[
                {"name": dataset.name, "strength": dataset.best.strength}
                for dataset in self.datasets
            ],
            files=files if record.digest_basis == DigestBasis.FILES else None,
            image=next((tags[name] for name in IMAGE_TAGS if tags.get(name)), ""),
        )

    def _reported(self) -> Iterator[Measure]:
        for report in self.metrics:
            dataset = report.facts.get("dataset", "")
            dataset_name = dataset if isinstance(dataset, str) else ""
            for name, value in _numbers(report.facts):
                yield Measure(
                    name, "", number_of(value), METRICS, dataset=dataset_name, report=report.name
                )

    def _by_slice(self) -> Iterator[Measure]:
        for report in self.fairness:
            facts: Mapping[str, Any] = report.facts
            dataset = facts["dataset"].get("digest") or facts["dataset"].get("name", "")
            for entry in facts["slices"]:
                slice_name = f"{entry['attribute']}={entry['value']}"
                for name, value in entry["metrics"].items():
                    yield Measure(
                        name,
                        slice_name,
                        number_of(value),
                        FAIRNESS,
                        n=entry["n"],
                        dataset=dataset,
                        report=report.name,
                    )

    def _logged(self) -> Iterator[Measure]:
        for metric in self.record.metrics if self.record else ():
            # MLflow has no slices, so they are encoded in the name: auc__region=north.
            name, _, slice_name = str(metric["key"]).partition("__")
            is_slice = bool(name) and "=" in slice_name
            value = metric["value"]
            yield Measure(
                name if is_slice else str(metric["key"]),
                slice_name if is_slice else "",
                None if value is None else number_of(value),
                f"{MLFLOW} {metric['run'][:8]}" if metric.get("run") else MLFLOW,
                said=metric.get("said", ""),
                dataset=metric.get("dataset_digest") or metric.get("dataset", ""),
            )


def known_of(
    versions: Sequence[ArtifactVersion], *, at: datetime | None, kinds: Collection[str] = ()
) -> dict[int, Known]:
    """Return the data by version ID, in two queries. Expects the versions' artifacts to be loaded.

    Args:
        kinds: Additional evidence kinds to load.
        at: Exclude reports that have expired by this time. If None, expiry is ignored.
    """
    ids = {version.pk for version in versions}
    records = ModelVersion.objects.filter(artifact_version__in=ids).select_related("model")
    by_version = {record.artifact_version_id: record for record in records}
    rows = (
        Evidence.objects.counting()
        .with_labels()
        .about_content(ids)
        .filter(kind__in={*_KINDS, *kinds})
    )
    reports = group_by_version(row for row in rows.order_by("-id") if _counts(row, at))
    return {
        version.pk: Known(
            version=version,
            record=by_version.get(version.pk),
            metrics=reports[version.pk, "metrics"],
            fairness=reports[version.pk, "fairness"],
            others={kind: reports[version.pk, kind][::-1] for kind in kinds},
            data=[report for kind in DATA_KINDS for report in reports[version.pk, kind]],
        )
        for version in versions
    }


def _counts(row: Evidence, at: datetime | None) -> bool:
    """Return whether the report is usable. An expired report does not fall back to an older one."""
    return says_something(row) and (at is None or row.valid_until is None or row.valid_until > at)


def says_something(row: Evidence) -> bool:
    """Return whether the report passed or failed, as opposed to being an error or inconclusive."""
    return row.outcome not in {EvidenceOutcome.ERROR, EvidenceOutcome.INCONCLUSIVE}


def _numbers(facts: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, float]]:
    for name, value in facts.items():
        if isinstance(value, Mapping):
            yield from _numbers(value, f"{prefix}{name}.")
        elif isinstance(value, int | float) and not isinstance(value, bool):
            yield f"{prefix}{name}", value
