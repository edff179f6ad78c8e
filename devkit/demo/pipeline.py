"""Helpers that simulate CI pipelines and approvers in the demo."""

import hashlib
import io
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from django.db.models import Q
from django.utils import timezone

from catalog.actions.register_artifact_version import register_artifact_version
from catalog.models import (
    ArtifactKind,
    ArtifactVersion,
    Environment,
    Project,
    User,
    get_system_user,
)
from deployments.actions.record_model_metrics import record_model_metrics
from deployments.runner.deploy import run_deployment
from deployments.runner.dry_run import dry_run
from devkit.demo.commits import build_commits
from devkit.demo.users import EMAIL_DOMAIN
from devkit.foreground import deploy_and_wait
from models_registry.actions.confirm_version import finish_version_check
from models_registry.clients.base import RemoteMeasurements
from models_registry.models import ModelVersion
from releases.actions.add_evidence import add_evidence
from releases.actions.approve import approve
from releases.actions.create_release import create_release
from releases.actions.reevaluate import reevaluate
from releases.actions.reject import reject
from releases.actions.submit import submit
from releases.models import ChangeRequest, Release
from releases.states import ChangeRequestState

IMAGE_REGISTRY = "registry.demo.example"
GIT_URL = "https://git.demo.example"
CI_URL = "https://ci.demo.example"
_FILE_NAMES = {"junit": "junit.xml", "dvc": "dvc.lock"}


@dataclass(frozen=True)
class DemoCiPipeline:
    """A project's simulated CI pipeline."""

    project: Project
    account: User

    def build(
        self,
        artifact: str,
        version: str,
        *authors: User,
        kind: str = ArtifactKind.IMAGE,
        fault: str = "",
    ) -> ArtifactVersion:
        """Register an artifact version. ``fault`` names a failure for the sandbox cluster to simulate."""
        seed = hashlib.sha256(f"{self.project.slug}/{artifact}:{version}".encode()).hexdigest()
        name = f"{fault}-{artifact}" if fault else artifact
        people = [
            {"name": author.full_name, "email": f"{author.username}@{EMAIL_DOMAIN}"}
            for author in authors
        ]
        commits = build_commits(self.project.slug, version, people)
        artifact_version, _ = register_artifact_version(
            self.project,
            artifact=artifact,
            kind=kind,
            version=version,
            digest=f"sha256:{seed}",
            uri=f"{IMAGE_REGISTRY}/{self.project.slug}/{name}",
            repository=f"{GIT_URL}/demo/{self.project.slug}",
            commit=commits[0]["id"],
            authors=people,
            commits=commits,
            build_url=f"{CI_URL}/{self.project.slug}/builds/{int(seed[:4], 16)}",
            by=self.account,
        )
        return artifact_version

    def upload_reports(self, version: ArtifactVersion, reports: Mapping[str, bytes]) -> None:
        """Upload reports, keyed by evidence kind."""
        for kind, content in reports.items():
            add_evidence(
                version,
                kind=kind,
                stream=io.BytesIO(content),
                file_name=_FILE_NAMES.get(kind, f"{kind}.json"),
                by=self.account,
            )

    def create_release(self, version: str, *items: ArtifactVersion, notes: str = "") -> Release:
        return create_release(
            self.project,
            version=version,
            artifact_versions=[item.pk for item in items],
            notes=notes,
            by=self.account,
        )

    def submit_request(
        self, release: Release, environment: Environment, **options: Any
    ) -> ChangeRequest:
        """Submit a request as the CLI does, and perform its dry run, as a worker would."""
        request = submit(release, environment, by=self.account, **options)
        if _confirm_metrics(request):
            reevaluate(request.number, by=get_system_user())
        dry_run(request.number)
        request.refresh_from_db()
        return request


def _confirm_metrics(request: ChangeRequest) -> bool:
    """Record that the fictional MLflow has no later evaluations. Return whether the request has models."""
    versions = ModelVersion.objects.filter(
        Q(artifact_version__releases=request.release_id) | Q(metrics_due_at__isnull=False),
        model__registry__project=request.project_id,
    ).distinct()
    for version in versions:
        unchanged = RemoteMeasurements(version.metrics, version.parameters)
        record_model_metrics(version, unchanged, started_at=timezone.now())
    return bool(versions)


def approve_as(request: ChangeRequest, user: User, comment: str = "") -> None:
    """Approve the current statement, after marking its models as confirmed by the fictional MLflow."""
    for version in ModelVersion.objects.filter(artifact_version__releases=request.release_id):
        finish_version_check(version, "")
    approve(
        request.number, statement_digest=_get_statement_digest(request), comment=comment, by=user
    )


def reject_as(request: ChangeRequest, user: User, comment: str) -> None:
    reject(
        request.number, statement_digest=_get_statement_digest(request), comment=comment, by=user
    )


def deploy(
    request: ChangeRequest, expected: ChangeRequestState = ChangeRequestState.DEPLOYED
) -> None:
    """Deploy the request in this process and check that it ends in the expected state."""
    _confirm_metrics(request)
    deploy_and_wait(request.number, worker="worker")
    request.refresh_from_db()
    if request.state != expected:
        raise RuntimeError(
            f"Cannot load the demo: {request.label} is {request.state}, expected {expected}."
        )


def deploy_all(requests: Sequence[ChangeRequest]) -> None:
    """Start all deployments before waiting for the first, so that their rollouts overlap."""
    for request in requests[1:]:
        run_deployment(request.number, worker="worker")
    for request in requests:
        deploy(request)


def _get_statement_digest(request: ChangeRequest) -> str:
    request.refresh_from_db()
    if request.statement is None:
        raise RuntimeError(f"Cannot load the demo: {request.label} has no approval statement.")
    return request.statement.digest
