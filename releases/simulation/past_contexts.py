"""Contexts of past change requests, with the facts as they were at each one's last evaluation."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from functools import cache, partial
from itertools import chain, product
from typing import Any, Final, NamedTuple

from django.db.models import Case, F, OuterRef, Q, Subquery, Value, When
from django.db.models.functions import Coalesce

from catalog.models import ArtifactVersion, Environment, UserKind
from models_registry.inventory.tiers import find_risk_tiers
from releases.contents.changed_paths import Paths, find_changed_paths
from releases.contents.deployed_versions import DeployedVersion
from releases.contents.earlier_requests import EarlierRequests
from releases.contents.version_changes import VersionChange
from releases.context.change import ChangeContext
from releases.context.dry_run import DryRun
from releases.context.gate_inputs import GateInputs
from releases.context.loaders.prior_runs import (
    PriorDeployment,
    PriorRun,
    select_complete_deployments,
)
from releases.evidence.current_reports import CurrentReports, group_by_version
from releases.history.import_exemptions import load_imported_digests
from releases.history.outcomes import VersionOutcomes
from releases.hooks import TARGET_NOT_APPLIED
from releases.models import (
    ChangeKind,
    ChangeRequest,
    Contributor,
    Evidence,
    GateResult,
    ReleaseItem,
)
from releases.models.change_request import IS_FULLY_DEPLOYED
from releases.models.evidence import is_about_content
from releases.policy.baselines.effective import EffectivePolicy
from releases.policy.document import Policy
from releases.states import ChangeRequestState

_ITEM_FIELDS: Final = (
    "artifact_version__file_name", "artifact_version__commit", "artifact_version__authors_since",
    "release_id", "source_id", "artifact_version__version", "artifact_version__digest",
    "artifact_version__artifact__name", "artifact_version__artifact__kind",
    "artifact_version__artifact__project_id", "artifact_version__platform_digests",
    "artifact_version__uri", "artifact_version__artifact__registry_name",
    "artifact_version__artifact__registry_names", "artifact_version__excluded_paths",
)  # fmt: skip

_RESULT_FIELDS: Final = ("change_request_id", "item_id", "name", "outcome", "detail", "params")

_REPORT_FIELDS: Final = (
    "artifact_version_id", "release_id", "kind", "name", "named_by", "file_name", "outcome", "summary",
    "facts", "remainder", "valid_until", "added_at", "signatures", "spans_labels",
    "confirmation_ids", "parser_version",
)  # fmt: skip


class PastChange(NamedTuple):
    """A request's context under another policy, and what its own evaluation stored."""

    context: ChangeContext
    results: Sequence[GateResult]
    contributors: frozenset[int]


def load_past_changes(
    numbers: Sequence[int], effective: EffectivePolicy, policy: Policy, environment: Environment
) -> Iterator[PastChange]:
    """Yield the requests that were evaluated. Their facts are loaded together, in a few queries."""
    requests = _load_requests(numbers)
    rows = ReleaseItem.objects.filter(release__in={request.release_id for request in requests})
    rows = rows.select_related("artifact_version__artifact").only(*_ITEM_FIELDS)
    items = _group((item.release_id, item) for item in rows.prefetch_related("source"))
    every_item = list(chain(*items.values()))
    versions = [item.artifact_version for item in every_item]
    stored = GateResult.objects.filter(change_request__in=numbers).only(*_RESULT_FIELDS)
    results = _group((result.change_request_id, result) for result in stored)
    people = Contributor.objects.filter(change_request__in=numbers)
    people = people.filter(may_approve=False) if policy.cross_review else people
    contributors = _group(people.values_list("change_request", "person"))
    reports = _load_reports(
        {version.pk for version in versions},
        {pk for item in every_item for pk in (item.release_id, item.source_id) if pk},
        {gate.evidence for gate in policy.gates if gate.evidence},
    )
    digests = {(row.release.base or row.release).content_digest for row in requests}
    deployments = _load_prior_deployments(environment, policy, digests)
    forecast = cache(partial(_forecast_skipped, versions, environment))
    tiers = find_risk_tiers(versions) if policy.reads_model_tiers else {}  # today's
    has_standard = any(layer.standard for layer in effective.layers.values())
    outcomes = VersionOutcomes(EarlierRequests(environment.pk), versions if has_standard else ())
    imported = load_imported_digests(environment)
    has_paths = any(condition.paths for condition in policy.conditions)
    paths = _load_paths(requests, items, environment) if has_paths else {}
    for request in (row for row in requests if row.pk in results):
        request.environment, request.project = environment, environment.project
        context = ChangeContext(request, at=request.state_since if request.is_final else None)
        context.active_policies, context.kind = effective, request.kind
        context.items = items[request.release_id]
        context.models.risk_tiers, context.past.outcomes = tiers, outcomes
        context.past.imported_digests = imported
        context.steps = [_rebuild_step(request, row) for row in context.versions]
        if policy.conditions:
            _set_differences(context, paths.get(request.pk, []))
        context.gates.inputs = _build_gate_inputs(context, reports)
        context.gates.prior_runs = _build_prior_runs(context, policy, deployments, forecast)
        yield PastChange(context, results[request.pk], frozenset(contributors[request.pk]))


def _set_differences(context: ChangeContext, paths: list[tuple[ArtifactVersion, Paths]]) -> None:
    """Supply the facts that would otherwise describe today's target and deployed state."""
    dry_run = context.change_request.dry_run
    context.target.dry_run = DryRun(**dry_run) if dry_run else None
    context.target.runs_new_commit, context.restored = False, None
    context.past.restoration = context.target.scripts = None
    context.differences.item_paths = paths


def _load_paths(
    requests: Sequence[ChangeRequest],
    items: Mapping[int, Sequence[ReleaseItem]],
    environment: Environment,
) -> dict[int, list[tuple[ArtifactVersion, Paths]]]:
    """Return the paths that CI reported for each request's changed items."""
    labels = {
        (request.pk, row["artifact"]): row["version"]
        for request in requests
        for row in request.running or ()
    }
    versions = ArtifactVersion.objects.filter(
        artifact__project=environment.project_id, version__in={*labels.values()}
    )
    ids = {
        (name, label): pk
        for name, label, pk in versions.values_list("artifact__name", "version", "pk")
    }
    changes = []
    for request in requests:
        for version in (item.artifact_version for item in items[request.release_id]):
            name = version.artifact.name
            if (deployed := ids.get((name, labels.get((request.pk, name), "")))) != version.pk:
                changes.append((request.pk, version, deployed))
    found = find_changed_paths([(version, deployed) for _, version, deployed in changes])
    return _group(
        (number, (version, paths))
        for (number, version, _), paths in zip(changes, found, strict=True)
    )


def _group[T](pairs: Iterable[tuple[int, T]]) -> dict[int, list[T]]:
    groups = defaultdict(list)
    for key, value in pairs:
        groups[key].append(value)
    return groups


def _load_requests(numbers: Sequence[int]) -> list[ChangeRequest]:
    return list(
        ChangeRequest.objects.filter(pk__in=numbers)
        .select_related("release__base", "requested_by")
        .annotate(stated_baselines=F("statement__document__baselines"))
        .only(
            "number", "kind", "state", "state_since", "requested_at", "policy_version_id", "rules",
            "running", "dry_run", "project_id", "environment_id", "deployed_at", "helm_values_id", "imported",
            "release__version", "release__content_digest", "release__restores", "delivery",
            "release__base__version", "release__base__content_digest", "not_applied", "report_only",
            "requested_by__username", "requested_by__full_name",
            "requested_by__first_name", "requested_by__last_name",
        )
    )  # fmt: skip


def _load_reports(
    versions: AbstractSet[int], releases: AbstractSet[int], kinds: AbstractSet[str]
) -> Mapping[tuple[str, int, str], Sequence[Evidence]]:
    by_subject: dict[tuple[str, int, str], list[Evidence]] = defaultdict(list)
    if not kinds:
        return by_subject
    condition = Q(is_about_content(versions)) | Q(release__in=releases)
    rows = Evidence.objects.with_labels().filter(condition, kind__in=kinds).only(*_REPORT_FIELDS)
    rows = rows.without_monitoring().annotate(
        replaced_at=F("replaced_by__added_at"), is_from_person=Q(added_by__kind=UserKind.PERSON)
    )
    for (version, kind), reports in group_by_version(rows.order_by("pk")).items():
        for row in reports:
            key = ("version", version) if version else ("release", row.release_id or 0)
            by_subject[*key, kind].append(row)
    return by_subject


def _load_prior_deployments(
    environment: Environment, policy: Policy, digests: AbstractSet[str]
) -> Mapping[str, Sequence[PriorDeployment]]:
    """Return them by content digest, oldest first. Each is assumed to have been verified."""
    environment_names = [
        name for requires in policy.promotion_requirements for name in requires.verified_in
    ]
    if not environment_names:
        return {}
    content = Coalesce("release__base__content_digest", "release__content_digest")
    ended = ChangeRequest.objects.annotate(content=content).filter(
        project=environment.project_id,
        environment__in=Environment.objects.with_names(environment_names),
        content__in=digests,
        deployed_at__isnull=False,
    )
    rows = ended.order_by("deployed_at").values_list(
        "content", "release", "environment__name", "environment__former_names", "environment_id",
        "deployed_at", Value(value=True), "report_only", "not_applied",
        _build_rollback_time(),
    )  # fmt: skip
    deployments = defaultdict(list)
    for digest, *row in rows:
        deployments[digest].append(PriorDeployment._make(row))
    return deployments


def _build_rollback_time() -> Case:
    """A partial rollback leaves no time in the request, so take the next rollback that may have been it."""
    rollbacks = ChangeRequest.objects.filter(
        Q(restores=None) | Q(restores__change_request__deployed_at__lt=OuterRef("deployed_at")),
        kind=ChangeKind.ROLLBACK,
        environment=OuterRef("environment"),
        deployed_at__gt=OuterRef("deployed_at"),
    )
    first = Subquery(rollbacks.order_by("deployed_at").values("deployed_at")[:1])
    return Case(
        When(state=ChangeRequestState.ROLLED_BACK, then="state_since"),
        When(~IS_FULLY_DEPLOYED, then=first),
    )


def _build_gate_inputs(
    context: ChangeContext, by_subject: Mapping[tuple[str, int, str], Sequence[Evidence]]
) -> GateInputs:
    at = context.at
    reports: dict[tuple[int, str], CurrentReports] = defaultdict(CurrentReports)
    for item, kind in product(context.items, context.gates.evidence_kinds):
        subjects = [
            ("release", item.source_id or 0),
            ("release", item.release_id),
            ("version", item.artifact_version_id),
        ]
        reports[item.artifact_version_id, kind] = CurrentReports(
            [
                row
                for subject in subjects
                for row in by_subject.get((*subject, kind), ())
                if row.added_at <= at and not ((end := vars(row)["replaced_at"]) and end <= at)
            ]
        )
    rows = (row for group in reports.values() for row in group.rows)
    manual = [row.pk for row in rows if vars(row)["is_from_person"] or not row.is_confirmed]
    return GateInputs(
        reports,
        None,
        {},
        context.gates.variables,
        at,
        uploaders=dict.fromkeys(manual, frozenset()),
        diff=context.change_request.dry_run.get("diff"),
    )


def _build_prior_runs(
    context: ChangeContext,
    policy: Policy,
    deployments: Mapping[str, Sequence[PriorDeployment]],
    forecast: Callable[[], set[int]],
) -> dict[int, list[dict[str, PriorRun]]]:
    """Assume that a release kept running after its first complete deployment."""
    release, at = context.release.base or context.release, context.at
    earlier = [
        row
        for row in deployments.get(release.content_digest, ())
        if row.was_good_at(at) and row.counts_for(context.change_request)
    ]
    complete = select_complete_deployments(
        earlier, context.versions, partial(_find_skipped, context, forecast)
    )
    runs: dict[str, PriorRun] = defaultdict(PriorRun)
    for name in context.gates.required_environments:
        since = next((row.at for row in complete.rows if name in row.names), None)
        runs[name] = PriorRun(
            since,
            [(since, at)] if since else (),
            is_verified=bool(since and complete.needed),
            not_applied=complete.missing.get(name, ()),
            excused=complete.excused,
        )
    return {release.pk: [runs for _ in policy.promotion_requirements]}


def _find_skipped(context: ChangeContext, forecast: Callable[[], set[int]]) -> set[int]:
    """Return the artifacts that its deployment or dry run left out. Without either, use the forecast."""
    request = context.change_request
    if request.delivery is None and request.deployed_at is None:
        return forecast()
    planned = TARGET_NOT_APPLIED.load()(
        context.versions, request.environment, request.delivery or {}
    )
    return {*planned, *request.not_applied}


def _forecast_skipped(versions: Sequence[ArtifactVersion], environment: Environment) -> set[int]:
    """Return the artifacts that today's target would leave out."""
    by_artifact = {version.artifact_id: version for version in versions}
    return set(TARGET_NOT_APPLIED.load()(list(by_artifact.values()), environment, None))


def _rebuild_step(request: ChangeRequest, to: ArtifactVersion) -> VersionChange:
    entries = (row for row in request.running or () if row["artifact"] == to.artifact.name)
    return VersionChange(to, tuple(_rebuild_deployed_version(entry, to) for entry in entries))


def _rebuild_deployed_version(recorded: Mapping[str, Any], to: ArtifactVersion) -> DeployedVersion:
    """Rebuild a deployed version from its record. The registration order is inferred from the labels."""
    version = ArtifactVersion(
        pk=to.pk + 1 if recorded["is_newer"] or recorded.get("is_assumed_newer") else 0,
        artifact=to.artifact,
        version=recorded["version"],
        digest=recorded["digest"],
        commit=to.commit,  # the deployed one is not recorded
        uri=to.uri,
    )
    return DeployedVersion(
        environment_id=0,
        version=version,
        release="",
        number=recorded["change_request"],
        since=None,
        is_certain=recorded["is_certain"],
    )
