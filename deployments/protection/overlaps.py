"""Find environments that share a destination with a protected one."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from django.db.models import Q

from catalog.models import Environment
from catalog.protection.overlaps import Overlap
from catalog.protection.paths import intersect_paths
from catalog.secrets.fingerprints import get_secret_fingerprints
from common.http.addresses import normalize_url
from deployments.executors.destinations import Destination
from deployments.executors.registry import get_executor
from deployments.models import Deployment, ReviewedOverlap
from deployments.models.target import find_target
from deployments.protection.files import accept_shared_files, scan_environment
from models_registry.clients.naming import split_patterns
from models_registry.models import RegisteredModel, Registry
from models_registry.models.registry import DEFAULT_WORKSPACE
from models_registry.sync.aliases import CHAMPION_ALIAS, has_lost_champion, resolve_alias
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
    for use in (*_find_target_uses(environments), *_find_alias_uses(environments)):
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


def _find_alias_uses(environments: Sequence[Environment]) -> Iterator[_Use]:
    """Any deployment moves the environment's alias, whatever its executor."""
    by_project: dict[int, list[Environment]] = defaultdict(list)
    for environment in environments:
        by_project[environment.project_id].append(environment)
    models = _find_models_by_registry(by_project)
    for environment in environments:
        siblings = by_project[environment.project_id]
        aliases: dict[str, frozenset[tuple[str, str]]] = {}
        if alias := resolve_alias(environment, siblings):
            aliases[alias] = frozenset()
        if has_lost_champion(environment, siblings):
            # Its clients may still load it. The label keeps two such claims from overlapping.
            aliases[CHAMPION_ALIAS] = frozenset([("claimed by", str(environment.pk))])
        for alias, labels in aliases.items():
            own = Destination(
                f"alias {alias} {environment.project_id}", f"the model alias {alias}", labels=labels
            )
            yield environment, own
            for address, names in models[environment.project_id]:
                yield environment, replace(own, identity=f"alias {alias} at {address}", names=names)


def _find_models_by_registry(
    project_ids: Collection[int],
) -> dict[int, list[tuple[str, frozenset[str]]]]:
    """Return each project's registries, with the models that they have imported or would import."""
    imported = defaultdict(set)
    rows = RegisteredModel.objects.filter(registry__project__in=project_ids, gone_at=None)
    for registry_id, name in rows.order_by().values_list("registry", "name"):
        imported[registry_id].add(name)
    models = defaultdict(list)
    for registry in Registry.objects.filter(project__in=project_ids):
        if registry.product.has_aliases:
            names = frozenset({*split_patterns(registry.model_patterns), *imported[registry.pk]})
            address = normalize_url(registry.tracking_url)
            if registry.effective_workspace != DEFAULT_WORKSPACE:
                address += f" in {registry.workspace}"
            models[registry.project_id].append((address, names))
    return models
