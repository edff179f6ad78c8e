"""The scenario for most release tests: a payments project with two environments, users and policies.

Releases, evidence and policies are created through the real actions, so database constraints apply.
"""

import io
import json
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any

from django.db import transaction
from django.utils import timezone

from catalog.grants import sync_grants
from catalog.models import (
    Artifact,
    ArtifactVersion,
    Environment,
    Membership,
    Project,
    Role,
    User,
)
from releases.actions.activate_policy import activate_policy
from releases.actions.add_evidence import add_evidence
from releases.actions.submit import submit
from releases.models import ChangeRequest, Evidence, PolicyVersion, Release
from tests import factories
from tests.support.project_scenario import ProjectScenario

TESTS_PASS = {
    "name": "tests",
    "title": "All tests passed",
    "evidence": "junit",
    "expression": "evidence.tests > 0 && evidence.failed == 0 && evidence.errors == 0",
}
COVERAGE = {"name": "coverage", "evidence": "metrics", "expression": "evidence.coverage >= 80"}
ENGINEERING = {
    "name": "engineering",
    "title": "Engineering",
    "roles": ["developer", "release-manager"],
    "required": 1,
}
SECURITY = {"name": "security", "title": "Security", "roles": ["security"], "required": 1}


def policy_document(**changes: Any) -> dict[str, Any]:
    return {
        "schema": "gatehouse.policy/v1",
        "gates": [TESTS_PASS],
        "approvals": [ENGINEERING, SECURITY],
        "separation_of_duties": {"unknown_authors": "allow"},
        **changes,
    }


def junit(passed: int = 3, failed: int = 0) -> bytes:
    cases = "".join(f'<testcase classname="t" name="ok{n}" time="0.1"/>' for n in range(passed))
    cases += "".join(
        f'<testcase classname="t" name="bad{n}"><failure message="no"/></testcase>'
        for n in range(failed)
    )
    return f'<testsuite name="unit" tests="{passed + failed}">{cases}</testsuite>'.encode()


def digest(seed: object) -> str:
    from common.canonical import canonical_digest  # noqa: PLC0415 -- only here

    return canonical_digest(str(seed))


@dataclass(kw_only=True)
class Scene(ProjectScenario):
    """Has its own users, and a CI account that builds and requests."""

    admin: User
    people: dict[str, User] = field(default_factory=dict)

    def __getattr__(self, name: str) -> User:
        try:
            return self.__dict__["people"][name]
        except KeyError:
            raise AttributeError(name) from None

    def person(self, username: str, *roles: str, environments: list[Environment] = ()) -> User:
        user = User.objects.filter(username=username).first() or User.objects.create_user(
            username, f"{username}@example.com", full_name=username.title()
        )
        for slug in roles:
            membership = Membership.objects.create(
                project=self.project,
                user=user,
                role=Role.objects.get(slug=slug),
                created_by=self.admin,
            )
            membership.environments.set(environments)
        with transaction.atomic():
            sync_grants(self.project)
        self.people[username] = user
        return user

    def version(
        self,
        artifact: str = "payments-api",
        *,
        authors: Any = None,
        kind: str = "image",
        by: User = None,
    ) -> ArtifactVersion:
        self.count += 1
        artifact_row, _ = Artifact.objects.get_or_create(
            project=self.project, name=artifact, defaults={"kind": kind}
        )
        return ArtifactVersion.objects.create(
            artifact=artifact_row,
            version=f"1.{self.count}.0",
            digest=digest(f"{artifact}{self.count}"),
            authors=[{"name": "Dana", "email": "dana@example.com"}] if authors is None else authors,
            registered_by=by or self.ci,
        )

    def evidence(
        self, subject: Any, data: bytes | dict, kind: str = "", **options: Any
    ) -> Evidence:
        raw = json.dumps(data).encode() if isinstance(data, dict) else data
        kind = kind or ("metrics" if isinstance(data, dict) else "junit")
        return add_evidence(subject, kind=kind, stream=io.BytesIO(raw), by=self.ci, **options)

    def release(self, *versions: ArtifactVersion, by: User = None, tested: bool = True) -> Release:
        versions = versions or (self.version(),)
        if tested:
            for version in versions:
                self.evidence(version, junit())
        return self.create_release(*versions, by=by or self.ci)

    def publish_policy(self, name: str = "standard", **changes: Any) -> PolicyVersion:
        return factories.policy(name, policy_document(**changes))

    def use_policy(self, environment: Environment = None, **changes: Any) -> PolicyVersion:
        version = self.publish_policy(**changes)
        activate_policy(environment or self.staging, version, by=self.admin)
        return version

    def request(
        self, release: Release = None, environment: Environment = None, **options: Any
    ) -> ChangeRequest:
        return submit(
            release or self.release(),
            environment or self.staging,
            **{"reason": "the spring release", "by": self.ci, **options},
        )


def make_scene() -> Scene:
    admin = User.objects.create_user(
        "admin", "admin@example.com", full_name="Ada Admin", is_superuser=True
    )
    project = Project.objects.create(
        slug="payments", name="Payments", risk_tier="high", created_by=admin
    )
    staging = Environment.objects.create(
        project=project, name="staging", tier="staging", position=1
    )
    production = Environment.objects.create(
        project=project, name="production", tier="production", position=2
    )
    scene = Scene(project, staging, production, admin=admin)
    scene.person("ci", "ci")
    User.objects.filter(username="ci").update(kind="service")
    scene.people["ci"].refresh_from_db()
    scene.person("priya", "release-manager")
    scene.person("dana", "developer")
    scene.person("tom", "developer")
    scene.person("sofia", "security")
    scene.person("rashid", "risk")
    return scene


def in_an_hour() -> Any:
    return timezone.now() + timedelta(hours=1)
