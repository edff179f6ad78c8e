"""Models of the releases app."""

from releases.models.artifact_retirement import ArtifactRetirement
from releases.models.auto_promotion import AutoPromotion
from releases.models.baseline import BaselinePolicy
from releases.models.calendar import (
    CalendarAddress,
    InProgressAction,
    Lock,
    Override,
    Period,
    PeriodKind,
)
from releases.models.card import CardReview, CardRevision, CardSource, ModelCard
from releases.models.change_request import (
    Approval,
    ApprovalDecision,
    ChangeKind,
    ChangeRequest,
    GateResult,
    Statement,
)
from releases.models.comment import Comment, CommentKind
from releases.models.contributor import Contributor
from releases.models.custom_kind import CustomKind
from releases.models.environment_state import (
    AttemptOutcome,
    EnvironmentState,
    StateCause,
    StateItem,
)
from releases.models.evidence import DATA_KINDS, Evidence, ReportNameSource, ReportRun
from releases.models.inventory import (
    IndexedReport,
    Package,
    ReportComponent,
    ReportFinding,
    Vulnerability,
)
from releases.models.lifted_block import BlockKind, LiftedBlock
from releases.models.model_subscription import ModelCandidate, ModelSubscription
from releases.models.pin import Pin
from releases.models.policy import Policy, PolicyActivation, PolicyVersion
from releases.models.record import ChangeRecord, CommitLookup, CorrectionCause, RecordCorrection
from releases.models.release import Release, ReleaseItem
from releases.models.rendering import DigestKey, HelmValues, RenderedDiff
from releases.models.review import Review, ReviewOutcome
from releases.models.trusted_signer import TrustedSigner
from releases.models.validation import Condition, Validation, ValidationDocument, ValidationOutcome
from releases.models.waiver import Waiver
from releases.models.waiver_request import WaiverRequest, WaiverRequestState

__all__ = [
    "DATA_KINDS",
    "Approval",
    "ApprovalDecision",
    "ArtifactRetirement",
    "AttemptOutcome",
    "AutoPromotion",
    "BaselinePolicy",
    "BlockKind",
    "CalendarAddress",
    "CardReview",
    "CardRevision",
    "CardSource",
    "ChangeKind",
    "ChangeRecord",
    "ChangeRequest",
    "Comment",
    "CommentKind",
    "CommitLookup",
    "Condition",
    "Contributor",
    "CorrectionCause",
    "CustomKind",
    "DigestKey",
    "EnvironmentState",
    "Evidence",
    "GateResult",
    "HelmValues",
    "InProgressAction",
    "IndexedReport",
    "LiftedBlock",
    "Lock",
    "ModelCandidate",
    "ModelCard",
    "ModelSubscription",
    "Override",
    "Package",
    "Period",
    "PeriodKind",
    "Pin",
    "Policy",
    "PolicyActivation",
    "PolicyVersion",
    "RecordCorrection",
    "Release",
    "ReleaseItem",
    "RenderedDiff",
    "ReportComponent",
    "ReportFinding",
    "ReportNameSource",
    "ReportRun",
    "Review",
    "ReviewOutcome",
    "StateCause",
    "StateItem",
    "Statement",
    "TrustedSigner",
    "Validation",
    "ValidationDocument",
    "ValidationOutcome",
    "Vulnerability",
    "Waiver",
    "WaiverRequest",
    "WaiverRequestState",
]
