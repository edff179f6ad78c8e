"""The files that recent builds changed, to show what a path matches."""

from itertools import islice
from typing import Any, Final

from catalog.artifacts.source_paths import ANY_ARTIFACT
from catalog.models import CommitList, Project

MAX_BUILDS: Final = 200
MAX_PATHS: Final = 10_000


def load_recent_paths(projects: Any) -> list[str]:
    """Return the files of the newest builds in these projects, given as IDs or a queryset."""
    lists = CommitList.objects.filter(
        version__artifact__project__in=projects, changed_paths__isnull=False
    )
    builds = lists.order_by("-pk").values_list("changed_paths", flat=True)[:MAX_BUILDS]
    return list(islice(dict.fromkeys(path for paths in builds for path in paths or ()), MAX_PATHS))


def describe_unmatched_source_paths(project: Project) -> list[str]:
    """Return a warning for each artifact name and path in the setting that recent builds do not have."""
    if not project.source_paths:
        return []
    names = set(project.artifacts.values_list("name", flat=True))
    files = load_recent_paths([project.pk])
    warnings = []
    for name, paths in project.source_paths.items():
        if names and name not in {*names, ANY_ARTIFACT}:
            warnings.append(f"Source paths: {project.slug} has no artifact named {name}.")
        warnings += [
            f"Source paths: {path} matches no file that recent builds changed."
            for path in paths
            if files and not any(f"{file}/".startswith(f"{path}/") for file in files)
        ]
    return warnings
