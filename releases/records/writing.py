"""Write change records from what the requests' last evaluations stored."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from copy import copy
from functools import cache
from typing import Any, NamedTuple

from django.contrib.postgres.expressions import ArraySubquery
from django.db import transaction
from django.db.models import Exists, F, OuterRef, Q, QuerySet, TextField
from django.db.models.fields.json import KT
from django.db.models.functions import Coalesce

from catalog.access.delegations import load_delegations
from catalog.artifacts.commits import get_commit_people
from catalog.models import ArtifactKind, ArtifactVersion, Deputy, Environment, Tier
from common.db.compiled_query import compiled_values
from releases.contents.stored_summary import StoredSummary, get_summary
from releases.models import (
    Approval,
    ApprovalDecision,
    ChangeRecord,
    ChangeRequest,
    CommitLookup,
    Contributor,
    GateResult,
    ReleaseItem,
)
from releases.reasons import Effect
from releases.reasons.stored import get_reasons, serialize_recorded_risk
from releases.records.authors import (
    iter_commits,
    list_authors,
    list_lookups,
    list_skipped_authors,
    list_vouched_names,
    load_accounts,
    load_versions,
)
from releases.records.authorship import Accounts, Authorship, Decision
from releases.records.commit_details import capture_commits
from releases.records.independence import build_assessment
from releases.records.legacy import complete_legacy_evaluations
from releases.records.model_reviews import capture_model_reviews
from releases.states import GateVerdict


class _Surroundings(NamedTuple):
    """What a record takes from other tables."""

    tier: str
    has_earlier_environment: bool
    was_deployed_earlier: bool
    is_review_waived: bool
    excluded: list[int]
    cross_reviewers: list[int]
    model_versions: list[int]


def write_record(request: ChangeRequest) -> None:
    """Record a locked request that is about to start or close."""
    summary = get_summary(request)
    deployed = summary.deployed_versions if summary else None
    details = None if deployed is None else capture_commits(request, deployed)
    _save(*_build([copy(request)], details))


def update_recorded_risks(request: ChangeRequest) -> None:
    """Record the risks of a locked request that still waits for its deployer."""
    ChangeRecord.objects.filter(pk=request.pk).update(risks=_serialize_risks(request))


def _serialize_risks(request: ChangeRequest) -> list[dict[str, Any]]:
    return [serialize_recorded_risk(risk) for risk in get_reasons(request, Effect.RISK)]


def reconstruct_records(numbers: Sequence[int]) -> None:
    """Record requests that an earlier version started or closed."""
    _save(*_build(list(ChangeRequest.objects.filter(pk__in=numbers).order_by("pk"))))


def preview_records(numbers: Sequence[int]) -> list[ChangeRecord]:
    """Return the unsaved records that the requests would get now."""
    return _build(list(ChangeRequest.objects.filter(pk__in=numbers)))[0]


@transaction.atomic(savepoint=False)
def _save(records: Sequence[ChangeRecord], lookups: Sequence[CommitLookup]) -> None:
    ChangeRecord.objects.bulk_create(records, ignore_conflicts=True)
    CommitLookup.objects.bulk_create(lookups, ignore_conflicts=True)


def _build(
    requests: Sequence[ChangeRequest], commit_details: dict[str, Any] | None = None
) -> tuple[list[ChangeRecord], list[CommitLookup]]:
    summaries = _load_summaries(requests)
    surroundings = {pk: _Surroundings(*row) for pk, *row in _load_surroundings(list(summaries))}
    decisions = _load_decisions(requests)
    versions = _load_versions(summaries.values())
    accounts = load_accounts(_iter_names(requests, summaries, versions))

    records = []
    lookups: list[CommitLookup] = []
    for request in requests:
        summary, other = summaries[request.pk], surroundings[request.pk]
        authorship = _build_authorship(
            request, summary, other, decisions[request.pk], versions, accounts
        )
        record = _build_record(request, summary, other, authorship, commit_details)
        records.append(record)
        lookups += list_lookups(record, authorship, [versions[pk] for pk in summary.versions])
    return records, lookups


def _load_versions(summaries: Iterable[StoredSummary]) -> dict[int, ArtifactVersion]:
    ids = sorted({pk for summary in summaries for pk in summary.versions})
    if not ids:
        return {}
    return {version.pk: version for version in load_versions(ids)}


def _iter_names(
    requests: Sequence[ChangeRequest],
    summaries: Mapping[int, StoredSummary],
    versions: Mapping[int, ArtifactVersion],
) -> Iterator[Mapping[str, str]]:
    """Yield everyone whom the versions and their commits name."""
    for version in versions.values():
        yield from version.authors
    for request in requests:
        own = [versions[pk] for pk in summaries[request.pk].versions]
        for commit, _ in iter_commits(request, own):
            yield from get_commit_people(commit)


def _build_authorship(
    request: ChangeRequest,
    summary: StoredSummary,
    other: _Surroundings,
    decisions: list[Decision],
    all_versions: Mapping[int, ArtifactVersion],
    accounts: Accounts,
) -> Authorship:
    versions = [all_versions[pk] for pk in summary.versions]
    are_rules_met = request.rules and not any(rule["missing"] for rule in request.rules)
    has_passed_review = bool(request.code_review and request.code_review["status"] == "passed")
    return {
        "authors": list_authors(summary, request, versions, accounts),
        "skipped": list_skipped_authors(summary, versions, accounts),
        "origins": summary.origins,
        "decisions": decisions,
        "excluded": sorted({request.requested_by_id, *other.excluded}),
        "cross_reviewed": sorted(other.cross_reviewers) if are_rules_met else [],
        "required": sum(rule["required"] for rule in request.rules),
        "needs_two_people": any(rule.get("needs_two_people") for rule in request.rules),
        "is_reviewed": has_passed_review and not summary.has_values_commits,
        "is_rollback": summary.is_rollback,
        "is_import": request.imported is not None,
        "is_report_only": request.report_only,
        "author_source": summary.author_source,
        "mergers": summary.mergers,
        "has_unvouched_model": summary.has_unvouched_model,
        "awaits_provider": summary.awaits_provider,
        "vouchers": summary.vouchers,
        "vouched_names": list_vouched_names(summary, all_versions, accounts),
    }


def _build_record(
    request: ChangeRequest,
    summary: StoredSummary,
    other: _Surroundings,
    authorship: Authorship,
    commit_details: dict[str, Any] | None,
) -> ChangeRecord:
    review = request.code_review
    record = ChangeRecord(
        change_request=request,
        is_reconstructed=commit_details is None,
        tier=other.tier,
        was_deployed_earlier=other.was_deployed_earlier if other.has_earlier_environment else None,
        tests=request.tests,
        code_review=review and review | {"is_waived": other.is_review_waived},
        risks=_serialize_risks(request),
        commits={"ids": summary.commits, "count": summary.commit_count, "tickets": summary.tickets},
        commit_details=commit_details,
        version_ids=summary.versions,
        author_counts=summary.author_counts,
        **build_assessment(authorship),
    )
    if not record.is_reconstructed:
        record.model_reviews = capture_model_reviews(request.project_id, other.model_versions)
    return record


def _load_summaries(requests: Sequence[ChangeRequest]) -> dict[int, StoredSummary]:
    summaries = {row.pk: summary for row in requests if (summary := get_summary(row))}
    if legacy := [row for row in requests if row.pk not in summaries]:
        summaries |= complete_legacy_evaluations(legacy)
    return summaries


def _load_decisions(requests: Sequence[ChangeRequest]) -> Mapping[int, list[Decision]]:
    projects = {request.pk: request.project_id for request in requests}
    get_delegations = cache(load_delegations)
    decisions: dict[int, list[Decision]] = {number: [] for number in projects}
    for number, user, decision, at, is_delegate in _load_approvals(list(projects)):
        principals = (
            get_delegations(projects[number]).principals_of(user, at) if is_delegate else set()
        )
        decisions[number].append(
            {
                "user": user,
                "is_approval": decision == ApprovalDecision.APPROVED,
                "at": at.isoformat(),
                "principals": sorted(principals),
            }
        )
    return decisions


@compiled_values
def _load_approvals(numbers: list[int]) -> QuerySet[Approval, Any]:
    valid = Approval.objects.filter(change_request__in=numbers, voided_at=None)
    is_delegate = Exists(Deputy.objects.filter(person=OuterRef("person")))
    return valid.exclude(decision=ApprovalDecision.REJECTED).values_list(
        "change_request", "person", "decision", "given_at", is_delegate
    )


@compiled_values
def _load_surroundings(numbers: list[int]) -> QuerySet[Any, Any]:
    """The releases that add a chart and images to the same model count as one."""
    position, at, base = OuterRef("environment__position"), OuterRef("at"), OuterRef("base")
    earlier = Environment.objects.filter(
        Q(retired_at=None) | Q(retired_at__gt=at),
        project=OuterRef("project"),
        position__lt=position,
        created_at__lte=at,
    ).exclude(tier=Tier.PRODUCTION)
    deployed = ChangeRequest.objects.filter(
        Q(report_only=False) | Q(report_only=OuterRef("report_only")),
        environment__position__lt=position,
        deployed_at__lte=at,
    )
    waived = GateResult.objects.filter(
        Q(params__has_key="review_problem") | Q(params__isnull=True, evidence=None),
        change_request=OuterRef("pk"),
        outcome=GateVerdict.WAIVED,
    )
    contributors = Contributor.objects.filter(change_request=OuterRef("pk")).values("person")
    models = ReleaseItem.objects.filter(
        release=OuterRef("release"), artifact_version__artifact__kind=ArtifactKind.MODEL
    )
    requests = ChangeRequest.objects.filter(pk__in=numbers).annotate(
        stated=F("statement__document"),
        at=Coalesce("deployments__started_at", "state_since"),
        base=Coalesce("release__base", "release"),
    )
    was_deployed = Exists(deployed.filter(release=base)) | Exists(
        deployed.filter(release__base=base)
    )
    return requests.annotate(was_deployed=was_deployed).values_list(
        "pk",
        Coalesce(
            KT("stated__environment__tier"),
            "environment__tier",
            output_field=TextField(),
        ),
        Exists(earlier),
        "was_deployed",
        Exists(waived),
        ArraySubquery(contributors.filter(may_approve=False)),
        ArraySubquery(contributors.filter(may_approve=True)),
        ArraySubquery(models.values("artifact_version")),
    )
