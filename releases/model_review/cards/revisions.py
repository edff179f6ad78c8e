"""Validate and write model card revisions. The calling action locks the version and checks permissions."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Final

from django.utils import timezone

from audit.entries.timestamps import format_utc
from audit.recording.record import record
from catalog.access.issuers import get_responsible_user
from catalog.db.validation import check_text
from catalog.errors import InvalidInput
from catalog.models import ArtifactKind, ArtifactVersion, RiskTier, User
from catalog.permissions import Permission, has_permission
from releases.audit_events import ReleaseEvent
from releases.changes.reevaluation import mark_for_evaluation
from releases.evidence.recording import find_requests_with_version
from releases.model_review.cards.content import (
    OWNER_TITLE,
    RISK_TIER_TITLE,
    CardContent,
    get_missing_fields,
)
from releases.model_review.cards.fields import CARD_FIELDS_BY_NAME
from releases.model_review.cards.review_schedule import (
    FIRST_REVIEW_GRACE_PERIOD,
    get_default_review_date,
)
from releases.models import CardRevision, CardSource, Evidence, ModelCard

MAX_NOTE_LENGTH: Final = 500


@dataclass(frozen=True, kw_only=True)
class ModelCardDraft:
    """An unsaved revision of a model card."""

    content: CardContent
    owner: User | None = None
    risk_tier: str = ""
    note: str = ""
    source: CardSource = CardSource.EDITED
    evidence: Evidence | None = None
    taken: dict[str, list[str]] = field(default_factory=dict)
    left_out: list[dict[str, str]] = field(default_factory=list)
    review_by: datetime | None = None
    """The due date of the model's other cards, so that retraining does not postpone a review."""

    @property
    def missing(self) -> list[str]:
        """The titles of the required fields that are empty."""
        has_owner = self.owner is not None
        return get_missing_fields(self.content, has_owner=has_owner, risk_tier=self.risk_tier)


def validate_card_draft(draft: ModelCardDraft, version: ArtifactVersion) -> None:
    """Validate a draft whose content is already normalized.

    Raises:
        InvalidInput: The artifact is not a model, or the owner, risk tier or note is invalid.
    """
    if version.artifact.kind != ArtifactKind.MODEL:
        kind = version.artifact.get_kind_display().lower()
        raise InvalidInput.for_field(
            "version", f"Only models can have a model card. This artifact's kind is {kind}."
        )
    if draft.risk_tier and draft.risk_tier not in RiskTier.values:
        tiers = ", ".join(RiskTier.values)
        raise InvalidInput.for_field(
            "risk_tier", f"{draft.risk_tier!r:.40} is not a valid risk tier. Use one of: {tiers}."
        )
    if draft.owner is not None and not can_own_card(draft.owner, version):
        raise InvalidInput.for_field(
            "owner",
            f"{draft.owner.username} cannot own this card. Select a user, not a service account, "
            "who has a role in the project.",
        )
    check_text("note", draft.note, max_length=MAX_NOTE_LENGTH)


def can_own_card(account: User, version: ArtifactVersion) -> bool:
    """Return whether the account is a human user who can view the project."""
    return account.is_person and has_permission(
        account, Permission.VIEW_PROJECT, version.artifact.project
    )


def get_current_revision(card: ModelCard | None) -> CardRevision | None:
    if card is None:
        return None
    revision = card.revisions.select_related("owner").get(number=card.revision)
    revision.card = card
    return revision


def is_unchanged(revision: CardRevision | None, draft: ModelCardDraft) -> bool:
    if revision is None:
        return False
    owner_id = draft.owner.pk if draft.owner else None
    saved = (revision.content, revision.owner_id, revision.risk_tier)
    return saved == (draft.content, owner_id, draft.risk_tier)


def write_card_revision(
    card: ModelCard | None, version: ArtifactVersion, draft: ModelCardDraft, *, by: User
) -> CardRevision:
    """Write the next revision, record its audit event and re-evaluate open change requests."""
    previous = get_current_revision(card)
    card = _update_card(card, version, draft)
    revision = CardRevision(
        card=card,
        number=card.revision,
        content=draft.content,
        owner=draft.owner,
        risk_tier=draft.risk_tier,
        is_complete=card.is_complete,
        source=draft.source,
        evidence=draft.evidence,
        taken=draft.taken,
        left_out=draft.left_out,
        note=draft.note.strip(),
        saved_by=get_responsible_user(by),
        saved_at=timezone.now(),
    )
    revision.digest = revision.compute_digest()
    revision.save(force_insert=True)
    record(
        ReleaseEvent.CARD_SAVED,
        subject=card,
        by=by,
        private={"note": revision.note},
        revision=revision.number,
        digest=revision.digest,
        source=str(revision.source),
        evidence=f"sha256:{draft.evidence.sha256}" if draft.evidence else None,
        owner=draft.owner.pseudonym if draft.owner else None,
        risk_tier=draft.risk_tier,
        complete=card.is_complete,
        missing=draft.missing,
        next_review_at=format_utc(card.next_review_at),
        what=_describe_changed_fields(previous, draft),
    )
    mark_for_evaluation(find_requests_with_version(version.pk))
    return revision


def _update_card(
    card: ModelCard | None, version: ArtifactVersion, draft: ModelCardDraft
) -> ModelCard:
    now = timezone.now()
    if card is None:
        card = ModelCard(
            project=version.artifact.project,
            artifact_version=version,
            revision=0,
            next_review_at=now + FIRST_REVIEW_GRACE_PERIOD,
        )
    card.revision += 1
    card.owner, card.risk_tier = draft.owner, draft.risk_tier
    card.is_complete, card.is_sent_back = not draft.missing, False
    # A higher risk tier can bring the review forward. Only a review can postpone it.
    card.next_review_at = min(
        card.next_review_at,
        draft.review_by or card.next_review_at,
        get_default_review_date(draft.risk_tier, after=now),
    )
    card.save()
    return card


def _describe_changed_fields(previous: CardRevision | None, draft: ModelCardDraft) -> str:
    """Return the titles of the changed fields. Their values stay out of the audit log."""
    old: dict[str, Any] = previous.content if previous else {}
    changed = [
        field.title
        for name, field in CARD_FIELDS_BY_NAME.items()
        if old.get(name) != draft.content.get(name)
    ]
    if (previous.owner_id if previous else None) != (draft.owner.pk if draft.owner else None):
        changed.append(OWNER_TITLE)
    if (previous.risk_tier if previous else "") != draft.risk_tier:
        changed.append(RISK_TIER_TITLE)
    return _join_titles(changed)


def _join_titles(titles: Sequence[str]) -> str:
    return ", ".join(titles) or "nothing else"
