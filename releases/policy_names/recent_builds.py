"""The files, artifacts and metrics that some projects have reported recently."""

from collections.abc import Iterator
from functools import cached_property
from typing import Final, NamedTuple

from django.db.models import Q, QuerySet

from catalog.artifacts.recent_paths import load_recent_paths
from catalog.models import Artifact, ArtifactVersion, Environment, Project, User
from models_registry.models import ModelVersion
from releases.gates.gate import GateArtifactSelector
from releases.gates.measurements import MetricMeasurement
from releases.model_review.comparison.version_data import ModelVersionData, load_version_data
from releases.models import Evidence, Policy, PolicyActivation

MAX_ARTIFACTS: Final = 2_000
MAX_MEASURED_VERSIONS: Final = 25


class NamedArtifact(NamedTuple):
    """``names`` are all those by which a policy can select it."""

    name: str
    kind: str
    names: tuple[str, ...]


class RecentBuilds:
    """Loads each kind of name once, when it is first needed."""

    def __init__(self, projects: QuerySet[Project]) -> None:
        self._projects = projects.values("pk")

    @classmethod
    def for_project(cls, project_id: int) -> RecentBuilds:
        return cls(Project.objects.filter(pk=project_id))

    @classmethod
    def for_policy(cls, policy: Policy, user: User) -> RecentBuilds:
        """Read the visible projects that use the policy, or all visible ones if there is none."""
        visible = Project.objects.visible_to(user)
        if policy.project_id:
            return cls(visible.filter(pk=policy.project_id))
        active = PolicyActivation.objects.filter(ended_at=None, policy_version__policy=policy)
        using = visible.filter(pk__in=active.values("environment__project"))
        return cls(using if using.exists() else visible)

    @cached_property
    def paths(self) -> list[str]:
        """The files that the newest builds changed."""
        return load_recent_paths(self._projects)

    @cached_property
    def artifacts(self) -> list[NamedArtifact]:
        rows = Artifact.objects.filter(project__in=self._projects).order_by("-pk")[:MAX_ARTIFACTS]
        file_names = dict(
            self._versions.exclude(file_name="")
            .order_by("-artifact_id", "-pk")
            .distinct("artifact_id")
            .values_list("artifact_id", "file_name")[:MAX_ARTIFACTS]
        )
        artifacts = []
        for row in rows:
            names = filter(None, (row.name, file_names.get(row.pk), *row.registry_names))
            artifacts.append(NamedArtifact(row.display_name, row.kind, tuple(names)))
        return artifacts

    @cached_property
    def environments(self) -> list[str]:
        rows = Environment.objects.in_use().filter(project__in=self._projects)
        return list(rows.order_by("name").values_list("name", flat=True).distinct())

    def iter_measurements(self, selector: GateArtifactSelector) -> Iterator[MetricMeasurement]:
        """Yield the values of the selected artifacts, from the newest version to the oldest."""
        for data in self._measured_versions:
            artifact = data.version.artifact
            other_names = (data.version.file_name, *artifact.registry_names)
            if selector.covers(artifact.name, artifact.kind, *other_names):
                for rows in data.measures.by_key.values():
                    yield from rows

    @property
    def _versions(self) -> QuerySet[ArtifactVersion]:
        return ArtifactVersion.objects.filter(artifact__project__in=self._projects)

    @cached_property
    def _measured_versions(self) -> list[ModelVersionData]:
        """The newest versions with metrics. A busy artifact does not displace the others."""
        reports = Evidence.objects.filter(
            project__in=self._projects, kind__in=("metrics", "fairness")
        )
        imports = ModelVersion.objects.filter(model__registry__project__in=self._projects)
        measured = self._versions.filter(
            Q(pk__in=reports.values("artifact_version"))
            | Q(pk__in=imports.values("artifact_version"))
        ).values_list("pk", flat=True)
        newest = measured.order_by("-pk")[:MAX_MEASURED_VERSIONS]
        one_each = measured.order_by("-artifact_id", "-pk").distinct("artifact_id")
        versions = ArtifactVersion.objects.filter(
            pk__in={*newest, *one_each[:MAX_MEASURED_VERSIONS]}
        )
        rows = list(versions.select_related("artifact").order_by("-pk"))
        return list(load_version_data(rows, at=None).values())
