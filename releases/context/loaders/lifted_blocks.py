"""The blocks on a request's content that someone lifted, and the deployments that settled them."""

from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from itertools import chain
from typing import TYPE_CHECKING, Final

from django.db.models import Exists, Max, OuterRef, Q, QuerySet, prefetch_related_objects

from common.db.compiled_query import compiled_query
from releases.models import BlockKind, ChangeRequest, LiftedBlock

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


RESTRICTION_NOTICE_PERIOD: Final = timedelta(days=3)
"""Approvers see the restrictions that were lifted since this long before the request."""


type SettlementTimes = dict[str | int | None, datetime]
"""When a digest was last deployed to the environment, or an artifact ID last with an approval."""


def load_lifted_blocks(context: "ChangeContext") -> Iterator[LiftedBlock]:
    change_request, environment = context.change_request, context.environment
    content = list(chain(context.versions, *context.past.versions_with_same_content.values()))
    digests, artifacts = {row.digest for row in content}, {row.artifact_id for row in content}
    blocks = _load_lifted_blocks(
        project_id=change_request.project_id,
        environment_id=environment.pk,
        digests=list(digests),
        artifacts=list(artifacts),
        quarantines=[match.bar.pk for match in context.quarantines],
        since=change_request.requested_at - RESTRICTION_NOTICE_PERIOD,
        requested_at=change_request.requested_at,
    )
    earlier = context.gates.required_environments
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
    requested_at: datetime,
) -> QuerySet[LiftedBlock]:
    recent = Q(kind=BlockKind.RESTRICTION, lifted_at__gte=since)
    # An unpin or unlock concerns the requests made until the next deployment.
    deployed_since = ChangeRequest.objects.filter(
        environment=environment_id,
        deployed_at__gt=OuterRef("lifted_at"),
        deployed_at__lt=requested_at,
    )
    return LiftedBlock.objects.filter(
        Q(Q(digest__in=digests) | Q(artifact__in=artifacts), project=project_id)
        | Q(quarantine__in=quarantines)
        | Q(
            recent, Q(~Exists(deployed_since), environment=environment_id) | Q(period__isnull=False)
        )
    ).order_by("pk")


def load_settlement_times(
    context: "ChangeContext", blocks: Sequence[LiftedBlock]
) -> SettlementTimes:
    digests = {version.digest for version in context.versions}
    version = "release__artifact_versions__"
    rows = (
        ChangeRequest.objects.filter(
            Q(**{f"{version}digest__in": digests | {block.digest for block in blocks}})
            | Q(**{f"{version}artifact__in": {block.artifact_id or 0 for block in blocks}}),
            environment=context.environment,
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
    settled: SettlementTimes = {}
    for digest, artifact, content_digest, deployed_at, approved_at in rows:
        for key, at in (
            (digest, deployed_at),
            (content_digest, deployed_at),
            (artifact, approved_at),
        ):
            if at is not None:
                settled[key] = max(at, settled.get(key, at))
    return settled
