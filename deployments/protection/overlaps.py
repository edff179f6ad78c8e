"""Find environments that share a destination with a protected one."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from django.db.models import Q

from catalog.models import Environment
from catalog.protection.overlaps import Overlap
from catalog.protection.paths import intersect_paths
from catalog.secrets.fingerprints import get_secret_fingerprints
from deployments.executors.destinations import Destination
from deployments.executors.registry import get_executor
from deployments.models import Deployment, ReviewedOverlap
from deployments.models.target import find_target
from deployments.protection.aliases import drop_contested_aliases, find_alias_uses
from deployments.protection.files import accept_shared_files, scan_environment
from releases.states import PIPELINE_EXECUTOR

_Use = tuple[Environment, Destination]


def find_overlaps(project_ids: Collection[int]) -> set[Overlap]:
    """Return the overlaps of the projects' environments, including retired ones, in constant queries."""
    with_protection = set(Environment.objects.protected().values_list("project", flat=True))
    if not with_protection:
        return set()
    projects = Q(project__in={*with_protection, *project_ids})
    rows = Environment.objects.filter(projects if with_protection.isdisjoint(project_ids) else Q())
    related = rows.select_related("project", "model_alias", "target__cluster")
    environments = list(related.prefetch_related("target__bindings"))
    by_identity: dict[str, list[_Use]] = defaultdict(list)
    for use in (*_find_target_uses(environments), *find_alias_uses(environments)):
        by_identity[use[1].identity].append(use)
    return {
        _build_overlap(environment, other, ours, theirs)
        for uses in by_identity.values()
        for environment, ours in uses
        if environment.project_id in project_ids
        for other, theirs in uses
        if other != environment
        and (environment.protected or other.protected)
        and ours.overlaps(theirs)
    }


def _build_overlap(
    environment: Environment, other: Environment, ours: Destination, theirs: Destination
) -> Overlap:
    """Shared files are the same overlap under each of the repository's identities."""
    paths = intersect_paths(ours.paths, theirs.paths)
    key = ("files" if paths else ours.identity, ours.part)
    return Overlap(environment, other, key, ours.description, paths)


def drop_unused_claims(project_ids: Collection[int]) -> None:
    drop_contested_aliases(project_ids)


def refresh(environment: Environment) -> None:
    scan_environment(environment)


def record_reviewed(overlaps: Collection[Overlap]) -> None:
    """Remember the pairs of environments, so that they open no finding."""
    pairs = {(overlap.environment, overlap.other) for overlap in overlaps}
    rows = [
        ReviewedOverlap(environment=environment, other=other)
        for pair in pairs
        for environment, other in (pair, pair[::-1])
    ]
    ReviewedOverlap.objects.bulk_create(rows, ignore_conflicts=True)
    for environment, other in {(row.environment, row.other) for row in overlaps if row.paths}:
        accept_shared_files(environment, other)
        accept_shared_files(other, environment)


def has_deployments(environment: Environment) -> bool:
    return Deployment.objects.filter(environment=environment).exists()


def describe_report_only_obstacle(environment: Environment) -> str:
    target = find_target(environment.pk)
    if target is None or target.executor != PIPELINE_EXECUTOR:
        return "its deployment target is not Pipeline"
    if Environment.objects.filter(pk=environment.pk, enforcement__mode="enforce").exists():
        return "its cluster rejects unapproved images (admission enforcement)"
    return ""


def _find_target_uses(environments: Sequence[Environment]) -> Iterator[_Use]:
    uses = [
        (environment, destination)
        for environment in environments
        if (target := getattr(environment, "target", None))
        for destination in get_executor(target).destinations(target)
    ]
    fingerprints = get_secret_fingerprints({row.secret for _, row in uses if row.secret})
    for environment, destination in uses:
        for value in fingerprints[destination.secret] if destination.secret else [""]:
            yield environment, replace(destination, identity=f"{destination.identity} {value}")
