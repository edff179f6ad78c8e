"""The base of the scenario builders: a project with staging and production, and the steps of a change."""

from dataclasses import dataclass
from typing import ClassVar, Self

from catalog.models import Environment, Project, User
from releases.actions.activate_policy import activate_policy
from releases.actions.approve import approve
from releases.actions.create_release import create_release
from releases.models import ChangeRequest, Release
from tests import factories


@dataclass
class ProjectScenario:
    """The sample users are attributes, such as ``scenario.priya``."""

    default_policy: ClassVar[dict]

    project: Project
    staging: Environment
    production: Environment
    count: int = 0

    @classmethod
    def for_project(cls, project: Project) -> Self:
        return cls(project, *project.environments.order_by("position"))

    @classmethod
    def load(cls) -> Self:
        """Load the payments project, with fresh model instances."""
        return cls.for_project(Project.objects.get(slug="payments"))

    def __getattr__(self, username: str) -> User:
        if username in {*factories.SAMPLE_USERS, "omar"}:
            return factories.person(username)
        raise AttributeError(username)

    def next_number(self) -> int:
        self.count += 1
        return self.count

    def policy(self, name: str, only: Environment | None = None, **changes) -> None:
        """Activate the default policy with these changes, in one environment or in both."""
        version = factories.policy(name, self.default_policy | changes)
        for environment in [only] if only else (self.staging, self.production):
            activate_policy(environment, version, by=factories.admin())

    def create_release(self, *versions, by: User | None = None) -> Release:
        return create_release(
            self.project,
            version=f"2026.{self.next_number()}",
            artifact_versions=[version.pk for version in versions],
            by=by or factories.admin(),
        )

    def approve(self, change_request: ChangeRequest, *usernames: str) -> ChangeRequest:
        """Approve as these users, by default the developer and the security engineer."""
        for username in usernames or ("tom", "sofia"):
            change_request.refresh_from_db()
            digest = change_request.statement.digest
            approve(change_request.number, statement_digest=digest, by=factories.person(username))
        change_request.refresh_from_db()
        return change_request
