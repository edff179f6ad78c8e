"""Connections to CI systems, and each question whether a deployment may run."""

from typing import Any, Final
from uuid import uuid4

from django.conf import settings
from django.db import models
from django.db.models import Q
from django.utils import timezone

from catalog.models import Environment, Project, User
from integrations.lane import Lane
from releases.models import ChangeRequest

LONGEST_URL: Final = 1000


class GateConnectionQuerySet(models.QuerySet["GateConnection"]):
    """Reads of connections."""

    def visible_to(self, user: User) -> "GateConnectionQuerySet":
        """Return those of the projects that one may see."""
        return self.filter(project__in=Project.objects.visible_to(user))


class GateConnection(Lane):
    """A CI system that asks, or is asked, about the deployments of one project.

    Attributes:
        system: a folder in ``systems``.
        key: the part of the address at which the system calls.
        url: of its API; answers go there and nowhere else.
        account: the number of the GitHub App; the path or number of the GitLab project.
        environment: to which all its questions belong, where the system knows none by name.
        secret: file in GATE_SECRETS_DIR by which its calls are known.
        credentials: file in NOTIFICATION_SECRETS_DIR with what answers: a private key, or a token.
        looked_at: when it was last asked for questions, where we ask.
    """

    project = models.ForeignKey(Project, models.PROTECT, related_name="+")
    system = models.CharField(max_length=20)
    key = models.UUIDField(default=uuid4, unique=True, editable=False)
    url = models.CharField(max_length=300, blank=True)
    account = models.CharField(max_length=200, blank=True)
    environment = models.ForeignKey(Environment, models.PROTECT, null=True, related_name="+")
    secret = models.CharField(max_length=100, blank=True)
    credentials = models.CharField(max_length=100, blank=True)
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    created_at = models.DateTimeField(auto_now_add=True)
    ended_at = models.DateTimeField(null=True, blank=True)
    looked_at = models.DateTimeField(null=True, blank=True)

    objects = GateConnectionQuerySet.as_manager()

    class Meta:
        ordering = ["pk"]

    def __str__(self) -> str:
        return f"gate connection {self.pk}"

    @property
    def audit_stream(self) -> str:
        """The stream of its events."""
        return f"gate-connection/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """Its identity in an entry."""
        return {"type": "gate-connection", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str:
        """The project's slug."""
        return self.project.slug


class GateState(models.TextChoices):
    """What the CI system was told."""

    WAITING = "waiting", "Waiting"
    APPROVED = "approved", "Approved"
    REJECTED = "rejected", "Rejected"
    EXPIRED = "expired", "Ran out"


class GateRequest(models.Model):
    """Whether a deployment may run, asked by one job of one run.

    Attributes:
        external_id: how the system calls the question; asked again, it is the same one.
        run: what several questions have in common that one change request may answer: one pipeline run.
        environment: ours; the one that the system names in its own words is ``named``.
        commit: that is to be deployed.
        repository: URL of the repository that the commit belongs to, if known.
        asked_by: the account that called the API; empty if the CI system itself asked.
        asked_for: the change request that the pipeline itself named.
        answer: where and how it is answered, as the system's folder keeps it; no secrets.
        lent: what answers this question alone, sealed (``lent.py``); gone as soon as it is answered or over.
        needless: why nothing is decided here, where the system asks all the same.
        change_request: to which it belongs, once exactly one fits.
        has_claimed: whether that one's approval is this run's, and no other run's.
        said: what the system was told last, at ``said_at``; ``notes`` counts how often.
        expires_at: after that the system does not wait any more.
    """

    connection = models.ForeignKey(GateConnection, models.PROTECT, related_name="requests")
    external_id = models.CharField(max_length=200)
    run = models.CharField(max_length=200, blank=True)
    named = models.CharField(max_length=255)
    environment = models.ForeignKey(Environment, models.PROTECT, null=True, related_name="+")
    commit = models.CharField(max_length=64, blank=True)
    repository = models.CharField(max_length=500, blank=True, default="", db_default="")
    asked_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, related_name="+", db_index=False
    )
    asked_for = models.BigIntegerField(null=True)
    link = models.CharField(max_length=LONGEST_URL, blank=True)
    answer = models.JSONField(default=dict)
    lent = models.TextField(blank=True)
    needless = models.CharField(max_length=200, blank=True)
    change_request = models.ForeignKey(ChangeRequest, models.PROTECT, null=True, related_name="+")
    has_claimed = models.BooleanField(default=False)
    state = models.CharField(max_length=10, choices=GateState, default=GateState.WAITING)
    said = models.TextField(blank=True)
    said_at = models.DateTimeField(null=True)
    notes = models.PositiveSmallIntegerField(default=0)
    asked_at = models.DateTimeField(auto_now_add=True)
    answered_at = models.DateTimeField(null=True)
    expires_at = models.DateTimeField()

    class Meta:
        ordering = ["-pk"]
        constraints = [
            models.UniqueConstraint(
                fields=["connection", "external_id"], name="a_question_is_asked_once"
            ),
            models.CheckConstraint(
                condition=Q(state__in=GateState.values), name="gate_request_state_is_known"
            ),
            models.CheckConstraint(
                condition=Q(state=GateState.WAITING) | Q(lent=""),
                name="what_was_lent_ends_with_the_question",
            ),
        ]
        indexes = [
            models.Index(
                fields=["connection"], condition=Q(state="waiting"), name="gate_requests_waiting"
            ),
            models.Index(fields=["change_request", "run"], name="gates_of_a_change_request"),
        ]

    def __str__(self) -> str:
        return f"question {self.external_id}"

    def end(self, state: GateState, said: str) -> None:
        """Close it; what it lent us goes in the same write."""
        self.state, self.said, self.answered_at = state, said, timezone.now()
        self.lent = ""
        self.save(
            update_fields=["change_request", "has_claimed", "state", "said", "answered_at", "lent"]
        )
