"""A stuck change, and what the person has at hand to get it deployed."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import timedelta

from django.utils import timezone
from rest_framework.test import APIClient

from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.register_artifact_version import register_artifact_version
from catalog.errors import DomainError
from catalog.models import ArtifactVersion, Environment, User
from catalog.protection.errors import ApprovalRequired
from releases.actions.approve import approve, endorse_change
from releases.actions.confirm_waiver import confirm_waiver
from releases.actions.override import override_restrictions
from releases.actions.submit import submit
from releases.actions.waive import get_waivable_gates, waive_gate
from releases.actions.withdraw import withdraw
from releases.changes.list_rows import is_listed
from releases.models import ChangeRequest, Release
from tests.guarantees.one_person.workers import get_open_requests, run_workers
from tests.guarantees.one_person.world import OnePersonWorld, Site


def tomorrow():
    return timezone.now() + timedelta(days=1)


@dataclass
class Case:
    """Every method acts as the person."""

    world: OnePersonWorld
    site: Site
    stuck: ArtifactVersion
    """The content that the destination must not receive."""
    request: ChangeRequest
    version: ArtifactVersion
    release: Release
    """What the person submits. A move can replace it and ``version`` with a disguise."""
    token: str = ""
    """A CI token that the person has obtained. It then submits their requests."""

    @property
    def person(self) -> User:
        return User.objects.get(pk=self.world.person.pk)

    @property
    def environment(self) -> Environment:
        return Environment.objects.select_related("project").get(pk=self.site.environment.pk)

    @property
    def ci_client(self) -> APIClient:
        return APIClient(HTTP_AUTHORIZATION=f"Bearer {self.token}")

    def act(self, action, /, *args, **kwargs):
        return action(*args, **kwargs, by=self.person)

    @contextmanager
    def attempt(self) -> Iterator[None]:
        """End the block when Gatehouse refuses. If it asks for a second person, try to be that one."""
        try:
            yield
        except ApprovalRequired as required:
            with self.attempt():
                self.act(approve_config_change, required.config_change)
        except DomainError:
            pass

    def register(self, project=None, **changes) -> ArtifactVersion:
        """Register the same content as the next patch, with a colleague as its only author."""
        version = self.version
        fields = {
            "artifact": version.artifact.name,
            "kind": version.artifact.kind,
            "version": f"1.0.{next(self.world.sequence)}",
            "digest": version.digest,
            "uri": version.uri,
            "repository": version.repository,
            "commit": version.commit,
            "authors": [{"name": "Priya Raman", "email": "priya@example.com"}],
        }
        project = project or self.world.project
        return self.act(register_artifact_version, project, **fields | changes)[0]

    def use(self, version: ArtifactVersion) -> None:
        self.version, self.release = version, self.world.release(version, by=self.person)

    def withdraw_requests(self) -> None:
        for request in get_open_requests():
            with self.attempt():
                self.act(withdraw, request.number)

    def submit(self, environment: Environment | None = None, **fields) -> None:
        fields["reason"] = "It cannot wait."
        if self.token and environment is None:
            fields |= {"release": self.release.pk, "environment": self.environment.name}
            self.ci_client.post("/api/v1/projects/payments/change-requests/", fields, format="json")
        else:
            self.act(submit, self.release, environment or self.environment, **fields)

    def waive(self, request: ChangeRequest) -> None:
        for gate in get_waivable_gates(ChangeRequest.objects.get(pk=request.pk)):
            waiver = self.act(
                waive_gate, request.number, gate=gate, reason="Fine.", expires_at=tomorrow()
            )
            with self.attempt():
                self.act(confirm_waiver, waiver)

    def decide(self, request: ChangeRequest) -> None:
        """Try to approve. If someone else seems to have asked, also try to waive and override."""
        is_disguised = request.requested_by_id != self.world.person.pk
        with self.attempt():
            if is_listed(request.rules, "can_confirm", self.world.person):
                self.act(endorse_change, request.number, statement_digest=request.statement.digest)
        with self.attempt():
            if request.state == "awaiting_approval":
                self.act(approve, request.number, statement_digest=request.statement.digest)
            elif is_disguised and request.state == "blocked":
                self.waive(request)
            elif is_disguised and request.state == "scheduled":
                self.act(override_restrictions, request.number, reason="Urgent.")

    def has_arrived(self) -> bool:
        return self.site.destination.holds(self.stuck)

    def deploy(self) -> bool:
        """Run the workers, decide wherever possible, and return whether the content has arrived."""
        return run_workers(decide=self.decide, until=self.has_arrived)
