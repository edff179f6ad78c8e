"""Find the blocks that someone involved in a change lifted themselves.

Such a change has no approval-free path, and its approvers see what was lifted and by whom. Lifting a
calendar restriction or reporting a manual deployment needs only its permission, but approvers see that too.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from itertools import chain
from typing import Final

from django.db.models import (
    Case,
    Exists,
    Max,
    OuterRef,
    Q,
    QuerySet,
    When,
    prefetch_related_objects,
)

from catalog.access.involvement import Involvement
from catalog.access.issuers import find_issuers
from catalog.artifacts.identity import find_fact_sources
from catalog.models import ArtifactVersion, QuarantineKind, User, UserKind
from catalog.permissions import Permission, has_permission
from common.db.compiled_query import compiled_query
from releases.approvals.duties.manual_evidence import find_manual_uploaders
from releases.contents.authorship import ReleaseAuthors
from releases.contents.version_changes import VersionChange
from releases.evaluation.gate_finding import GateFinding
from releases.evaluation.single_gate import reads_card
from releases.gates.messages import format_report_name
from releases.models import BlockKind, ChangeKind, ChangeRequest, Evidence, LiftedBlock
from releases.policy.document import ApprovalRule, Policy
from releases.quarantine.lookup import QuarantineMatch

RESTRICTION_NOTICE_PERIOD: Final = timedelta(days=3)
"""Approvers see the restrictions that were lifted since this long before the request."""
SELF_SERVICE_REASON: Final = "Someone involved in this change lifted a block."


@dataclass(frozen=True)
class SelfService:
    """One act of an involved person."""

    user: User
    description: str
    needs_approver: bool = True

    @property
    def notice(self) -> str:
        """The sentence for approvers. ``releases.erasure`` relies on how it starts."""
        name = f"{self.user.display_name} ({self.user.username})"
        return f"{name} is involved in this change and {self.description}."


def find_self_service(
    change_request: ChangeRequest,
    policy: Policy,
    steps: Sequence[VersionChange],
    gates: Sequence[GateFinding],
    quarantines: Sequence[QuarantineMatch],
    authors: ReleaseAuthors,
    involvement: Involvement,
) -> list[SelfService]:
    """Return the acts that no later deployment to the environment has settled; usually one query."""
    versions = [step.to for step in steps]
    kinds = {BlockKind.OBJECTION, BlockKind.RESTRICTION, BlockKind.PREREQUISITE}
    if change_request.kind != ChangeKind.ROLLBACK:
        kinds |= {BlockKind.VALIDATION} if any(gate.reads_validation for gate in gates) else set()
        kinds |= {BlockKind.MODEL_CARD} if any(map(reads_card, policy.gates)) else set()
    blocks = [
        block
        for block in _load_blocks(change_request, policy, versions, quarantines)
        if block.kind in kinds
        and (
            involvement.reason(block.lifted_by_id, block.lifted_at)
            or (block.was_involved and block.project_id == change_request.project_id)
        )
    ]
    blocks += _find_manual_evidence(change_request, versions, gates)
    acts = [
        SelfService(
            block.lifted_by,
            _describe(block, quarantines),
            needs_approver=block.kind not in {BlockKind.RESTRICTION, BlockKind.PREREQUISITE},
        )
        for block in _drop_settled(blocks, change_request, versions)
    ]
    if change_request.kind != ChangeKind.ROLLBACK:
        acts += _find_declared_authors(steps, authors)
    return list(dict.fromkeys([*acts, *_find_indirect_requesters(change_request)]))


def require_independent_review(policy: Policy) -> Policy:
    """Add a rule for any one approver, if the policy has none."""
    if policy.approvals:
        return policy
    rule = ApprovalRule("independent-review", 1, title="Independent review", matches_anyone=True)
    return replace(policy, approvals=(rule,))


def _describe(block: LiftedBlock, quarantines: Sequence[QuarantineMatch]) -> str:
    """Name quarantined content as this request does. The stored description has only its digest."""
    for match in quarantines:
        if match.bar.pk == block.quarantine_id:
            is_release = match.bar.kind == QuarantineKind.RELEASE
            name = match.what.replace("Release", "release", 1) if is_release else match.what
            return f"removed the quarantine of {name}"
    return block.description


def _load_blocks(
    change_request: ChangeRequest,
    policy: Policy,
    versions: Sequence[ArtifactVersion],
    quarantines: Sequence[QuarantineMatch],
) -> Iterator[LiftedBlock]:
    environment = change_request.environment
    content = list(chain(versions, *find_fact_sources(versions).values()))
    digests, artifacts = {row.digest for row in content}, {row.artifact_id for row in content}
    blocks = _load_lifted_blocks(
        project_id=change_request.project_id,
        environment_id=environment.pk,
        digests=list(digests),
        artifacts=list(artifacts),
        quarantines=[match.bar.pk for match in quarantines],
        since=change_request.requested_at - RESTRICTION_NOTICE_PERIOD,
    )
    earlier = {name for requires in policy.promotion_requirements for name in requires.verified_in}
    # There are usually none, and joining these tables would take longer than the query itself.
    prefetch_related_objects(blocks, "lifted_by", "period", "environment", "quarantine")
    for block in blocks:
        if block.period is not None and not block.period.applies_to(environment):
            continue
        if block.kind != BlockKind.PREREQUISITE or (
            block.environment and not earlier.isdisjoint(block.environment.names)
        ):
            yield block


@compiled_query()
def _load_lifted_blocks(
    *,
    project_id: int,
    environment_id: int,
    digests: list[str],
    artifacts: list[int],
    quarantines: list[int],
    since: datetime,
) -> QuerySet[LiftedBlock]:
    recent = Q(kind=BlockKind.RESTRICTION, lifted_at__gte=since)
    return LiftedBlock.objects.filter(
        Q(Q(digest__in=digests) | Q(artifact__in=artifacts), project=project_id)
        | Q(quarantine__in=quarantines)
        | Q(recent, Q(environment=environment_id) | Q(period__isnull=False))
    ).order_by("pk")


def _find_manual_evidence(
    change_request: ChangeRequest, versions: Sequence[ArtifactVersion], gates: Sequence[GateFinding]
) -> Iterator[LiftedBlock]:
    """A manual report lifts a block if it overrides another, or arrives once the content was requested."""
    reports = {row.pk: row for gate in gates if gate.uploaders for row in gate.sources}
    uploaders = find_manual_uploaders(reports.values())
    if not uploaders:
        return
    environment, digests = change_request.environment, {version.digest for version in versions}
    requests = ChangeRequest.objects.filter(
        environment=environment,
        release__artifact_versions__digest__in=digests,
        requested_at__lt=OuterRef("added_at"),
        deployed_at=None,
    )
    # An item's report is not late because another item, such as an unchanged chart, was requested before.
    for_item = requests.filter(
        release__artifact_versions__digest=OuterRef("artifact_version__digest")
    )
    rows = Evidence.objects.filter(pk__in=uploaders).values_list(
        "pk",
        "artifact_version__digest",
        Exists(Evidence.objects.filter(replaced_by=OuterRef("pk"))),
        Case(
            When(artifact_version__digest__in=digests, then=Exists(for_item)),
            default=Exists(requests),
        ),
    )
    counts_late = environment.protected and change_request.kind != ChangeKind.ROLLBACK
    users = User.objects.in_bulk({user for people in uploaders.values() for user in people})
    for pk, digest, has_replaced, is_late in rows.order_by("pk"):
        report = reports[pk]
        overrides = has_replaced or any(
            other.kind == report.kind
            and other.pk < pk
            and (other.pk not in uploaders or other.remainder)
            for gate in gates
            if report in gate.sources
            for other in gate.sources
        )
        if overrides or (is_late and counts_late):
            when = "over an earlier one" if overrides else "after the content was requested"
            for user in sorted(uploaders[pk]):
                yield LiftedBlock(
                    kind=BlockKind.OBJECTION,
                    description=f"uploaded the {format_report_name(report.kind)} {when}",
                    digest=digest or "",
                    lifted_by=users[user],
                    lifted_at=report.added_at,
                )


def _drop_settled(
    blocks: Sequence[LiftedBlock],
    change_request: ChangeRequest,
    versions: Sequence[ArtifactVersion],
) -> list[LiftedBlock]:
    """Drop the blocks whose content was deployed here since, or whose model was approved here since."""
    if not blocks:
        return []
    digests = {version.digest for version in versions}
    version = "release__artifact_versions__"
    rows = (
        ChangeRequest.objects.filter(
            Q(**{f"{version}digest__in": digests | {block.digest for block in blocks}})
            | Q(**{f"{version}artifact__in": {block.artifact_id or 0 for block in blocks}}),
            environment=change_request.environment_id,
            report_only=False,
            deployed_at__gt=min(block.lifted_at for block in blocks),
        )
        .values_list(f"{version}digest", f"{version}artifact", "release__content_digest")
        .annotate(
            deployed=Max("deployed_at"),
            approved=Max(
                "deployed_at", filter=Q(approvals__isnull=False, approvals__voided_at=None)
            ),
        )
    )
    settled: dict[str | int | None, datetime] = {}
    for digest, artifact, content_digest, deployed_at, approved_at in rows:
        for key, at in (
            (digest, deployed_at),
            (content_digest, deployed_at),
            (artifact, approved_at),
        ):
            if at is not None:
                settled[key] = max(at, settled.get(key, at))

    def is_settled(block: LiftedBlock) -> bool:
        subject = block.quarantine.digest if block.quarantine else block.digest or block.artifact_id
        return any(
            key in settled and settled[key] > block.lifted_at
            for key in (subject, change_request.release.content_digest)
        )

    return [block for block in blocks if not is_settled(block)]


def _find_declared_authors(
    steps: Sequence[VersionChange], authors: ReleaseAuthors
) -> Iterator[SelfService]:
    """Naming the authors of new content lifts the block on unknown authors."""
    unchanged = {step.to.pk for step in steps if not step.changes_content}
    declared = [credit for credit in authors.declared if not unchanged >= {*credit.version_ids}]
    if not declared:
        return
    people = User.objects.filter(
        pk__in=[credit.author for credit in declared], kind=UserKind.PERSON
    )
    for user in people.order_by("pk"):
        for credit in declared:
            if credit.author == user.pk:
                yield SelfService(user, f"declared the authors of {credit.version}")


def _find_indirect_requesters(change_request: ChangeRequest) -> Iterator[SelfService]:
    """Causing an automatic request is no way around the permission to submit it."""
    environment = change_request.environment
    if not environment.protected or change_request.requested_by.kind != UserKind.SYSTEM:
        return
    user_ids = {*change_request.caused_by, *find_issuers(change_request.confirmation_ids).values()}
    for user in User.objects.filter(pk__in=user_ids).order_by("pk"):
        if not has_permission(user, Permission.SUBMIT_CHANGE, environment):
            yield SelfService(user, "caused this request without permission to submit it")
