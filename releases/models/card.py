"""Model cards: the documentation of a model version, with immutable revisions."""

import hashlib
import secrets
from typing import TYPE_CHECKING, Any

from django.conf import settings
from django.db import models
from django.db.models import Exists, OuterRef, Q
from django.utils import timezone

from catalog.models import DIGEST, ArtifactVersion, Project, RiskTier, UserKind
from common.canonical import canonical_bytes
from releases.hooks import VALID_CARD_REVIEWS
from releases.models.environment_state import StateItem
from releases.models.evidence import Evidence

if TYPE_CHECKING:
    from datetime import datetime

    from catalog.models import User


def new_salt() -> str:
    """Return 32 random hexadecimal digits, so that a revision's digest cannot be guessed."""
    return secrets.token_hex(16)


class CardSource(models.TextChoices):
    """Where the content of a revision came from."""

    EDITED = "edited", "Edited in Gatehouse"
    SNAPSHOT = "snapshot", "Prefilled from the registry"
    COPIED = "copied", "Copied from another version"
    HUGGINGFACE = "huggingface", "Hugging Face README.md"
    GOOGLE = "google", "Google Model Card Toolkit"
    CYCLONEDX = "cyclonedx", "CycloneDX"


def is_deployed_expression(version: str) -> Exists:
    """Return the condition that the version at this lookup path is deployed in any environment."""
    return Exists(StateItem.objects.deployed().filter(version=OuterRef(version)))


class ModelCardQuerySet(models.QuerySet["ModelCard"]):
    def visible_to(self, user: "User") -> ModelCardQuerySet:
        """Return the cards in projects that the user can see."""
        return self.filter(project__in=Project.objects.visible_to(user))

    def requiring_review(self) -> ModelCardQuerySet:
        """Return the cards of deployed versions and each model's newest card.

        The card of a version that was replaced everywhere needs no further review.
        """
        artifact = "artifact_version__artifact"
        newer = ModelCard.objects.filter(
            artifact_version__artifact=OuterRef(artifact),
            artifact_version__gt=OuterRef("artifact_version"),
        )
        return self.filter(~Exists(newer) | is_deployed_expression("artifact_version"))

    def overdue(self, at: "datetime | None" = None) -> ModelCardQuerySet:
        """Return the cards whose review is overdue at that time (default: now)."""
        return self.requiring_review().filter(next_review_at__lte=at or timezone.now())


class ModelCard(models.Model):
    """The card of one model version, with its current revision and review dates."""

    project = models.ForeignKey(Project, models.PROTECT, related_name="model_cards")
    artifact_version = models.OneToOneField(ArtifactVersion, models.PROTECT, related_name="card")
    revision = models.PositiveIntegerField()
    """The number of the current revision."""
    owner = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    """The owner named in the current revision."""
    risk_tier = models.CharField(max_length=10, choices=RiskTier, blank=True)
    is_complete = models.BooleanField()
    reviewed_revision = models.PositiveIntegerField(null=True, blank=True)
    """The number of the last reviewed revision."""
    reviewed_at = models.DateTimeField(null=True, blank=True)
    next_review_at = models.DateTimeField()
    is_sent_back = models.BooleanField(default=False, db_default=False)
    """Whether a reviewer requested changes to the current revision."""
    carried_revision = models.PositiveIntegerField(null=True, blank=True)
    """The number of the revision whose last review was carried over from another version."""
    created_at = models.DateTimeField(auto_now_add=True)

    objects = ModelCardQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.CheckConstraint(
                condition=Q(risk_tier__in=["", *RiskTier.values]),
                name="card_risk_tier_is_known",
            ),
            models.CheckConstraint(
                condition=Q(reviewed_revision=None, reviewed_at=None)
                | Q(reviewed_revision__lte=models.F("revision"), reviewed_at__isnull=False),
                name="a_reviewed_card_says_when",
            ),
        ]
        indexes = [models.Index(fields=["next_review_at"], name="cards_by_next_review")]

    def __str__(self) -> str:
        return f"card of {self.artifact_version}"

    @property
    def is_confirmed(self) -> bool:
        """Whether the last review confirmed the current revision. It may no longer count."""
        return self.reviewed_revision == self.revision and not self.is_sent_back

    @property
    def is_reviewed(self) -> bool:
        """Whether an independent user has confirmed the current revision.

        Runs queries, unless ``prefetch_reviews`` has loaded the card.
        """
        if not self.is_confirmed:
            return False
        if "has_valid_review" in vars(self):
            return bool(vars(self)["has_valid_review"])
        return bool(VALID_CARD_REVIEWS.load()([self.artifact_version_id]))

    @property
    def is_review_carried_over(self) -> bool:
        return self.carried_revision == self.revision and self.is_reviewed

    def is_overdue(self, at: "datetime | None" = None) -> bool:
        """Return whether the review is overdue at that time (default: now)."""
        return self.next_review_at <= (at or timezone.now())

    @property
    def audit_stream(self) -> str:
        """Events about the card belong to the version."""
        return self.artifact_version.audit_stream

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "model-card", "id": self.artifact_version_id, "label": str(self)}

    @property
    def audit_project(self) -> str:
        return self.project.slug


class CardRevision(models.Model):
    """One revision of a card. A trigger keeps it immutable, except that an erasure may clear the note."""

    card = models.ForeignKey(ModelCard, models.PROTECT, related_name="revisions")
    number = models.PositiveIntegerField()
    content = models.JSONField()
    """As in ``releases.model_review.cards.fields``, without empty fields."""
    owner = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    risk_tier = models.CharField(max_length=10, choices=RiskTier, blank=True)
    is_complete = models.BooleanField()
    salt = models.CharField(max_length=32, default=new_salt)
    digest = models.CharField(max_length=71, validators=[DIGEST])
    """SHA-256 of content, owner, tier and salt, as recorded in the audit log and in approval statements."""
    source = models.CharField(max_length=12, choices=CardSource, default=CardSource.EDITED)
    evidence = models.ForeignKey(
        Evidence, models.PROTECT, null=True, blank=True, related_name="card_revisions"
    )
    """The document that was imported."""
    taken = models.JSONField(default=dict)
    """``{"taken", "replaced", "kept": [title]}`` of an import."""
    left_out = models.JSONField(default=list)
    """``[{"path", "why"}]``: content of the imported document that was skipped."""
    note = models.TextField(blank=True)
    saved_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    saved_at = models.DateTimeField(default=timezone.now)

    class Meta:
        ordering = ["-number"]
        constraints = [
            models.UniqueConstraint(fields=["card", "number"], name="card_revision_number_once"),
            models.CheckConstraint(
                condition=Q(source__in=CardSource.values), name="card_source_is_known"
            ),
        ]

    def __str__(self) -> str:
        return f"revision {self.number} of the {self.card}"

    @property
    def is_automatic(self) -> bool:
        return self.saved_by.kind == UserKind.SYSTEM

    def compute_digest(self) -> str:
        """Compute the digest from the row's current values."""
        document = {
            "schema": "gatehouse.card/v1",
            "version": self.card.artifact_version.digest,
            "content": self.content,
            "owner": self.owner.pseudonym if self.owner else None,
            "risk_tier": self.risk_tier,
            "salt": self.salt,
        }
        return f"sha256:{hashlib.sha256(canonical_bytes(document)).hexdigest()}"


class CardReview(models.Model):
    """A review by someone other than the author, who confirmed a revision or requested changes."""

    revision = models.ForeignKey(CardRevision, models.PROTECT, related_name="reviews")
    reviewed_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    reviewed_at = models.DateTimeField()
    next_review_at = models.DateTimeField()
    reason = models.TextField(blank=True)
    """Required if the next review is later than the risk tier's interval."""
    comment = models.TextField(blank=True)
    sent_back = models.BooleanField(default=False, db_default=False)
    """Whether changes were requested instead of confirming the revision."""
    carried_from = models.ForeignKey(
        "self", models.PROTECT, null=True, blank=True, related_name="+"
    )
    """The review of another version that this one repeats. ``reviewed_at`` is when it was carried over."""

    class Meta:
        ordering = ["-id"]

    def __str__(self) -> str:
        return f"review of {self.revision}"
