"""Reconcile release, policy and approval tables with their audit events."""

from collections.abc import Sequence
from typing import Any, Final

from django.db.models import Case, CharField, QuerySet, Value, When
from django.db.models.functions import Cast, Concat

from assurance.access.models import AccessReview
from assurance.audit_events import AccessEvent
from assurance.reconciliation.catalog import select_streams
from assurance.reconciliation.compare import (
    JSON_LIST_ITEMS_SQL,
    InvariantCheck,
    ReconciliationCheck,
    RowCountCheck,
    ValueCheck,
)
from assurance.rules import no_self_approval
from audit.audit_events import PrivacyEvent
from catalog.models import Bar
from releases.audit_events import ReleaseEvent
from releases.models import (
    Approval,
    ApprovalDecision,
    BaselinePolicy,
    CardReview,
    CardRevision,
    ChangeRequest,
    Comment,
    CustomKind,
    Evidence,
    Lock,
    Override,
    Period,
    Policy,
    PolicyActivation,
    PolicyVersion,
    Release,
    Review,
    TrustedSigner,
    Waiver,
)


def _select_evidence_streams() -> QuerySet[Any, Any]:
    """Return the stream of each evidence row: that of its artifact version or release."""
    artifact = Concat(Value("artifact-version/"), Cast("artifact_version_id", CharField()))
    release = Concat(Value("release/"), Cast("release_id", CharField()))
    stream = Case(
        When(artifact_version__isnull=False, then=artifact),
        default=release,
        output_field=CharField(),
    )
    return Evidence.objects.values_list(stream)


def _select_approval_streams(decision: ApprovalDecision) -> QuerySet[Any, Any]:
    rows = Approval.objects.filter(decision=decision)
    return select_streams(rows, "change-request", "change_request_id")


RECONCILIATION_CHECKS: Final[Sequence[ReconciliationCheck]] = [
    RowCountCheck("Evidence", _select_evidence_streams, [ReleaseEvent.EVIDENCE_ADDED]),
    # Only a retention run may delete evidence files.
    ValueCheck(
        "Evidence files deleted by retention",
        in_table="""SELECT sha256, count(*)::text FROM releases_evidence
            WHERE pruned_at IS NOT NULL GROUP BY 1""",
        in_log=f"""SELECT sha256, count(*)::text FROM entries,
                {JSON_LIST_ITEMS_SQL.format("facts #> '{data,sha256}'")} AS sha256
            WHERE type = '{PrivacyEvent.PRUNED}' AND facts #>> '{{data,name}}' = 'evidence'
            GROUP BY 1""",
    ),
    RowCountCheck(
        "Quarantines", lambda: select_streams(Bar.objects.all(), "bar"), [ReleaseEvent.BARRED]
    ),
    RowCountCheck(
        "Removed quarantines",
        lambda: select_streams(Bar.objects.exclude(lifted_at=None), "bar"),
        [ReleaseEvent.BAR_LIFTED],
    ),
    RowCountCheck(
        "Waivers",
        lambda: select_streams(Waiver.objects.all(), "change-request", "change_request_id"),
        [ReleaseEvent.GATE_WAIVED],
    ),
    RowCountCheck(
        "Ended waivers",
        lambda: select_streams(
            Waiver.objects.exclude(ended_at=None), "change-request", "change_request_id"
        ),
        [ReleaseEvent.WAIVER_ENDED],
    ),
    RowCountCheck(
        "Comments",
        lambda: select_streams(Comment.objects.all(), "change-request", "change_request_id"),
        [ReleaseEvent.COMMENTED, ReleaseEvent.ASKED, ReleaseEvent.CHANGES_ASKED],
    ),
    RowCountCheck(
        "Emergency change reviews",
        lambda: select_streams(Review.objects.all(), "change-request", "change_request_id"),
        [ReleaseEvent.REVIEW_OPENED],
    ),
    RowCountCheck(
        "Completed emergency change reviews",
        lambda: select_streams(
            Review.objects.exclude(reviewed_at=None), "change-request", "change_request_id"
        ),
        [ReleaseEvent.REVIEWED],
    ),
    RowCountCheck(
        "Trusted signers",
        lambda: select_streams(TrustedSigner.objects.all(), "trusted-signer"),
        [ReleaseEvent.SIGNER_TRUSTED],
    ),
    RowCountCheck(
        "Removed trusted signers",
        lambda: select_streams(TrustedSigner.objects.exclude(removed_at=None), "trusted-signer"),
        [ReleaseEvent.SIGNER_NO_LONGER_TRUSTED],
    ),
    RowCountCheck(
        "Custom evidence kinds",
        lambda: select_streams(CustomKind.objects.all(), "evidence-kind"),
        [ReleaseEvent.KIND_SAVED],
    ),
    RowCountCheck(
        "Freezes and change windows",
        lambda: select_streams(Period.objects.all(), "period"),
        [ReleaseEvent.PERIOD_SET],
    ),
    RowCountCheck(
        "Removed freezes and change windows",
        lambda: select_streams(Period.objects.exclude(lifted_at=None), "period"),
        [ReleaseEvent.PERIOD_LIFTED],
    ),
    RowCountCheck(
        "Environment locks",
        lambda: select_streams(Lock.objects.all(), "environment", "environment_id"),
        [ReleaseEvent.LOCKED],
    ),
    RowCountCheck(
        "Manually removed locks",
        lambda: select_streams(
            Lock.objects.exclude(unlocked_by=None), "environment", "environment_id"
        ),
        [ReleaseEvent.UNLOCKED],
    ),
    RowCountCheck(
        "Freeze overrides",
        lambda: select_streams(Override.objects.all(), "change-request", "change_request_id"),
        [ReleaseEvent.OVERRIDDEN],
    ),
    RowCountCheck(
        "Policies",
        lambda: select_streams(Policy.objects.all(), "policy"),
        [ReleaseEvent.POLICY_CREATED],
    ),
    RowCountCheck(
        "Published policy versions",
        lambda: select_streams(
            PolicyVersion.objects.exclude(published_at=None), "policy", "policy_id"
        ),
        [ReleaseEvent.POLICY_PUBLISHED],
    ),
    RowCountCheck(
        "Policy activations",
        lambda: select_streams(PolicyActivation.objects.all(), "environment", "environment_id"),
        [ReleaseEvent.POLICY_ACTIVATED],
    ),
    RowCountCheck(
        "Baseline policies activated",
        lambda: select_streams(BaselinePolicy.objects.all(), "policy", "policy_id"),
        [ReleaseEvent.BASELINE_ACTIVATED],
    ),
    RowCountCheck(
        "Baseline policies removed",
        lambda: select_streams(
            BaselinePolicy.objects.exclude(removed_by=None), "policy", "policy_id"
        ),
        [ReleaseEvent.BASELINE_REMOVED],
    ),
    RowCountCheck(
        "Model card revisions",
        lambda: select_streams(
            CardRevision.objects.all(), "artifact-version", "card__artifact_version_id"
        ),
        [ReleaseEvent.CARD_SAVED],
    ),
    RowCountCheck(
        "Model card reviews",
        lambda: select_streams(
            CardReview.objects.all(), "artifact-version", "revision__card__artifact_version_id"
        ),
        [ReleaseEvent.CARD_REVIEWED, ReleaseEvent.CARD_SENT_BACK],
    ),
    RowCountCheck(
        "Access reviews",
        lambda: select_streams(AccessReview.objects.all(), "access-review"),
        [AccessEvent.OPENED],
    ),
    RowCountCheck(
        "Signed access reviews",
        lambda: select_streams(AccessReview.objects.exclude(signed_at=None), "access-review"),
        [AccessEvent.SIGNED],
    ),
    RowCountCheck(
        "Releases", lambda: select_streams(Release.objects.all(), "release"), [ReleaseEvent.SEALED]
    ),
    RowCountCheck(
        "Change requests",
        lambda: select_streams(ChangeRequest.objects.all(), "change-request"),
        [ReleaseEvent.SUBMITTED],
    ),
    RowCountCheck(
        "Approvals",
        lambda: _select_approval_streams(ApprovalDecision.APPROVED),
        [ReleaseEvent.APPROVED],
    ),
    InvariantCheck(
        "Approvals independent of the requester and release creator", no_self_approval.CASES_SQL
    ),
    RowCountCheck(
        "Endorsements",
        lambda: _select_approval_streams(ApprovalDecision.ENDORSED),
        [ReleaseEvent.ENDORSED],
    ),
    RowCountCheck(
        "Rejections",
        lambda: _select_approval_streams(ApprovalDecision.REJECTED),
        [ReleaseEvent.REJECTED],
    ),
    RowCountCheck(
        "Deployed change requests",
        lambda: select_streams(ChangeRequest.objects.exclude(deployed_at=None), "change-request"),
        [ReleaseEvent.DEPLOYED],
    ),
]
