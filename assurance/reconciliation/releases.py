"""Reconcile release, policy and approval tables with their audit events."""

from collections.abc import Sequence
from typing import Any, Final

from django.db.models import Case, CharField, QuerySet, Value, When
from django.db.models.functions import Cast, Concat

from assurance.access.models import AccessReview
from assurance.audit_events import AccessEvent
from assurance.reconciliation.catalog import in_stream
from assurance.reconciliation.compare import LISTED_IN, Agreement, Kept, Population, Reconciliation
from assurance.rules import own_change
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


def _evidence() -> QuerySet[Any, Any]:
    """Return the stream of each evidence row: that of its artifact version or release."""
    artifact = Concat(Value("artifact-version/"), Cast("artifact_version_id", CharField()))
    release = Concat(Value("release/"), Cast("release_id", CharField()))
    stream = Case(
        When(artifact_version__isnull=False, then=artifact),
        default=release,
        output_field=CharField(),
    )
    return Evidence.objects.values_list(stream)


def _signed(decision: ApprovalDecision) -> QuerySet[Any, Any]:
    rows = Approval.objects.filter(decision=decision)
    return in_stream(rows, "change-request", "change_request_id")


POPULATIONS: Final[Sequence[Reconciliation]] = [
    Population("Evidence", _evidence, [ReleaseEvent.EVIDENCE_ADDED]),
    # Only a retention run may delete evidence files.
    Agreement(
        "Evidence files deleted by retention",
        in_table="""SELECT sha256, count(*)::text FROM releases_evidence
            WHERE pruned_at IS NOT NULL GROUP BY 1""",
        in_log=f"""SELECT sha256, count(*)::text FROM entries,
                {LISTED_IN.format("facts #> '{data,sha256}'")} AS sha256
            WHERE type = '{PrivacyEvent.PRUNED}' AND facts #>> '{{data,name}}' = 'evidence'
            GROUP BY 1""",
    ),
    Population("Quarantines", lambda: in_stream(Bar.objects.all(), "bar"), [ReleaseEvent.BARRED]),
    Population(
        "Removed quarantines",
        lambda: in_stream(Bar.objects.exclude(lifted_at=None), "bar"),
        [ReleaseEvent.BAR_LIFTED],
    ),
    Population(
        "Waivers",
        lambda: in_stream(Waiver.objects.all(), "change-request", "change_request_id"),
        [ReleaseEvent.GATE_WAIVED],
    ),
    Population(
        "Ended waivers",
        lambda: in_stream(
            Waiver.objects.exclude(ended_at=None), "change-request", "change_request_id"
        ),
        [ReleaseEvent.WAIVER_ENDED],
    ),
    Population(
        "Comments",
        lambda: in_stream(Comment.objects.all(), "change-request", "change_request_id"),
        [ReleaseEvent.COMMENTED, ReleaseEvent.ASKED, ReleaseEvent.CHANGES_ASKED],
    ),
    Population(
        "Emergency change reviews",
        lambda: in_stream(Review.objects.all(), "change-request", "change_request_id"),
        [ReleaseEvent.REVIEW_OPENED],
    ),
    Population(
        "Completed emergency change reviews",
        lambda: in_stream(
            Review.objects.exclude(reviewed_at=None), "change-request", "change_request_id"
        ),
        [ReleaseEvent.REVIEWED],
    ),
    Population(
        "Trusted signers",
        lambda: in_stream(TrustedSigner.objects.all(), "trusted-signer"),
        [ReleaseEvent.SIGNER_TRUSTED],
    ),
    Population(
        "Removed trusted signers",
        lambda: in_stream(TrustedSigner.objects.exclude(removed_at=None), "trusted-signer"),
        [ReleaseEvent.SIGNER_NO_LONGER_TRUSTED],
    ),
    Population(
        "Custom evidence kinds",
        lambda: in_stream(CustomKind.objects.all(), "evidence-kind"),
        [ReleaseEvent.KIND_SAVED],
    ),
    Population(
        "Freezes and change windows",
        lambda: in_stream(Period.objects.all(), "period"),
        [ReleaseEvent.PERIOD_SET],
    ),
    Population(
        "Removed freezes and change windows",
        lambda: in_stream(Period.objects.exclude(lifted_at=None), "period"),
        [ReleaseEvent.PERIOD_LIFTED],
    ),
    Population(
        "Environment locks",
        lambda: in_stream(Lock.objects.all(), "environment", "environment_id"),
        [ReleaseEvent.LOCKED],
    ),
    Population(
        "Manually removed locks",
        lambda: in_stream(Lock.objects.exclude(unlocked_by=None), "environment", "environment_id"),
        [ReleaseEvent.UNLOCKED],
    ),
    Population(
        "Freeze overrides",
        lambda: in_stream(Override.objects.all(), "change-request", "change_request_id"),
        [ReleaseEvent.OVERRIDDEN],
    ),
    Population(
        "Policies",
        lambda: in_stream(Policy.objects.all(), "policy"),
        [ReleaseEvent.POLICY_CREATED],
    ),
    Population(
        "Published policy versions",
        lambda: in_stream(PolicyVersion.objects.exclude(published_at=None), "policy", "policy_id"),
        [ReleaseEvent.POLICY_PUBLISHED],
    ),
    Population(
        "Policy activations",
        lambda: in_stream(PolicyActivation.objects.all(), "environment", "environment_id"),
        [ReleaseEvent.POLICY_ACTIVATED],
    ),
    Population(
        "Baseline policies activated",
        lambda: in_stream(BaselinePolicy.objects.all(), "policy", "policy_id"),
        [ReleaseEvent.BASELINE_ACTIVATED],
    ),
    Population(
        "Baseline policies removed",
        lambda: in_stream(BaselinePolicy.objects.exclude(removed_by=None), "policy", "policy_id"),
        [ReleaseEvent.BASELINE_REMOVED],
    ),
    Population(
        "Model card revisions",
        lambda: in_stream(
            CardRevision.objects.all(), "artifact-version", "card__artifact_version_id"
        ),
        [ReleaseEvent.CARD_SAVED],
    ),
    Population(
        "Model card reviews",
        lambda: in_stream(
            CardReview.objects.all(), "artifact-version", "revision__card__artifact_version_id"
        ),
        [ReleaseEvent.CARD_REVIEWED, ReleaseEvent.CARD_SENT_BACK],
    ),
    Population(
        "Access reviews",
        lambda: in_stream(AccessReview.objects.all(), "access-review"),
        [AccessEvent.OPENED],
    ),
    Population(
        "Signed access reviews",
        lambda: in_stream(AccessReview.objects.exclude(signed_at=None), "access-review"),
        [AccessEvent.SIGNED],
    ),
    Population(
        "Releases", lambda: in_stream(Release.objects.all(), "release"), [ReleaseEvent.SEALED]
    ),
    Population(
        "Change requests",
        lambda: in_stream(ChangeRequest.objects.all(), "change-request"),
        [ReleaseEvent.SUBMITTED],
    ),
    Population("Approvals", lambda: _signed(ApprovalDecision.APPROVED), [ReleaseEvent.APPROVED]),
    Kept("Approvals independent of the requester and release creator", own_change.CASES),
    Population("Rejections", lambda: _signed(ApprovalDecision.REJECTED), [ReleaseEvent.REJECTED]),
    Population(
        "Deployed change requests",
        lambda: in_stream(ChangeRequest.objects.exclude(deployed_at=None), "change-request"),
        [ReleaseEvent.DEPLOYED],
    ),
]
