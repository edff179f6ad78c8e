"""Connections to CI systems, and their requests to deploy."""

from collections.abc import Iterable
from typing import Any, Final
from uuid import uuid4

from django.conf import settings
from django.db import models
from django.db.models import Q
from django.utils import timezone

from catalog.models import Environment, Project, User
from common.db.compiled_query import compiled_query
from integrations.outbound.connection_lease import LeasedConnection
from releases.models import ChangeRequest

MAX_URL_LENGTH: Final = 1000
CHECK_RESULTS: Final = ("passed", "warning", "failed")


def get_worst_result(results: Iterable[str]) -> str:
    """Return the overall result of a test's checks."""
    return max(results, key=CHECK_RESULTS.index, default="passed")


class GateConnectionQuerySet(models.QuerySet["GateConnection"]):
    """Queries for CI connections."""

    def visible_to(self, user: User) -> GateConnectionQuerySet:
        """Return the connections of projects that the user can view."""
        return self.filter(project__in=Project.objects.visible_to(user))

    def find_for_run(self, project: Project, system: str, run: str) -> GateConnection | None:
        """Return the connection for a run's API calls: the one it has used, else one with a URL."""
        rows = _load_connections(project.pk, system)
        used = [row for row in rows if len(rows) > 1 and row.requests.filter(run=run).exists()]
        return min(used or rows, key=lambda row: not row.url, default=None)


class GateConnection(LeasedConnection):
    """A CI system whose deployments for one project wait for Gatehouse.

    Attributes:
        system: the name of a package in ``systems``.
        key: the unguessable part of the webhook URL.
        url: the system's API URL. Decisions are sent only to this host.
        account: the GitHub App ID, or the GitLab project path or ID.
        environment: applies to all requests, for systems that send no environment name.
        secret: the file in GATE_SECRETS_DIR that verifies webhooks.
        credentials: the file in NOTIFICATION_SECRETS_DIR with a private key or API token.
        looked_at: when the system was last polled.
        test_requested_at: set while a connection test waits for the notifier.
        test_checks: the findings of the last connection test, which ended at ``tested_at``.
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
    test_requested_at = models.DateTimeField(null=True, blank=True)
    tested_at = models.DateTimeField(null=True, blank=True)
    test_checks = models.JSONField(null=True, blank=True)

    objects = GateConnectionQuerySet.as_manager()

    class Meta:
        ordering = ["pk"]

    def __str__(self) -> str:
        return f"gate connection {self.pk}"

    @property
    def test_result(self) -> str | None:
        """``pending``, or the worst result of the last test's checks. None if it was never tested."""
        if self.test_requested_at:
            return "pending"
        return (
            None
            if self.test_checks is None
            else get_worst_result(check["result"] for check in self.test_checks)
        )

    @property
    def audit_stream(self) -> str:
        return f"gate-connection/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The reference to this connection in audit events."""
        return {"type": "gate-connection", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str:
        return self.project.slug


class GateState(models.TextChoices):
    """The decision that was sent to the CI system."""

    WAITING = "waiting", "Waiting"
    APPROVED = "approved", "Approved"
    REJECTED = "rejected", "Rejected"
    EXPIRED = "expired", "Expired"


class GateRequest(models.Model):
    """One CI job's request to deploy.

    Attributes:
        external_id: the CI system's ID for the request; identifies repeated deliveries.
        run: the pipeline run. All jobs of a run can share one approval.
        environment: the matching environment; ``named`` is the name that the system sent.
        commit: the commit to deploy.
        repository: URL of the repository that the commit belongs to, if known.
        asked_by: the account that called the API; empty if the CI system sent the request.
        asked_for: the change request number that the pipeline specified.
        answer: system-specific callback details, without secrets.
        lent: the encrypted callback token; cleared when the request ends.
        needless: why no change request is needed, if none is.
        change_request: set once exactly one change request matches.
        has_claimed: whether this run has claimed the change request's approval.
        said: the last message sent, at ``said_at``; ``notes`` counts the progress updates.
        expires_at: when the CI system stops waiting.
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
    link = models.CharField(max_length=MAX_URL_LENGTH, blank=True)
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
        return f"gate request {self.external_id}"

    def end(self, state: GateState, message: str) -> None:
        """Set the final state, and clear the callback token in the same write."""
        self.state, self.said, self.answered_at = state, message, timezone.now()
        self.lent = ""
        self.save(
            update_fields=["change_request", "has_claimed", "state", "said", "answered_at", "lent"]
        )


@compiled_query()
def _load_connections(project_id: int, system: str) -> models.QuerySet[GateConnection]:
    return GateConnection.objects.filter(project=project_id, system=system, ended_at=None)


def find_gate_request(connection: GateConnection, external_id: str) -> GateRequest | None:
    """Return the request that the CI system sent with this ID, if any."""
    return next(iter(_load_request(connection.pk, external_id)), None)


@compiled_query("environment")
def _load_request(connection_id: int, external_id: str) -> models.QuerySet[GateRequest]:
    return GateRequest.objects.filter(connection=connection_id, external_id=external_id).order_by()
