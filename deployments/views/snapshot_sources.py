"""The settings page that lists an environment's snapshot sources and sets up their job."""

import shlex
from datetime import timedelta
from http import HTTPStatus
from pathlib import PurePosixPath
from typing import Any, Final

from django.conf import settings
from django.http import HttpResponse
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils import timezone

from catalog.actions.create_service_account import create_service_account
from catalog.actions.grant_membership import grant_membership
from catalog.actions.issue_token import issue_token
from catalog.models import ArtifactKind, ConfigChange, Role, TokenScope, User
from catalog.permissions import Permission
from catalog.protection.proposal_context import review_together
from catalog.views.page import PageAction
from deployments.actions.change_source import retire_source
from deployments.forms import ReasonForm
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.observation.location import accepts_snapshots
from deployments.views.target_settings import BaseTargetPage

_TOKEN_LIFETIME: Final = timedelta(days=365)
_MAX_USERNAME_LENGTH: Final = 63

DOCKER_RECIPE: Final = (
    "docker ps -q | xargs -r docker inspect -f '{{.Image}}' | while read -r id; do\n"
    "  docker image inspect -f '{{or .RepoDigests .Id}}' $id || echo $id\ndone"
)
"""With the containerd store, a running container's image can be gone (docker/compose#14028)."""


class SnapshotSourcesPage(BaseTargetPage):
    """``/projects/<slug>/environments/<name>/settings/snapshots/``."""

    template_name = "deployments/snapshot_sources.html"

    def get_context(self) -> dict[str, Any]:
        sources = self.environment.snapshot_sources.active().select_related("reported_by")
        return {
            **super().get_context(),
            "accepts_snapshots": accepts_snapshots(self.target) and not self.environment.retired_at,
            "sources": [(source, ReasonForm(auto_id=f"id_{source.pk}_%s")) for source in sources],
            "may_create_token": self.permissions.has(Permission.MANAGE_SERVICE_ACCOUNTS),
            "script": self._build_script(),
        }

    def get_success_url(self) -> str:
        return reverse(
            "deployments:snapshot-sources", args=[self.project.slug, self.environment.name]
        )

    def _build_script(self) -> str:
        """Return a job for the deployed artifacts, or else for what the wizard's pipeline builds."""
        runs = [run for run in get_deployed_state(self.environment.pk).applied if run.is_hosted]
        files = [run.artifact for run in runs if run.kind != ArtifactKind.IMAGE]
        output = PurePosixPath(self.project.pipeline_settings.get("build_output") or "image.json")
        if not runs and output.suffix != ".json":
            files = [output.name]
        paths = [f"/srv/{self.project.slug}/{name}" for name in files]
        command = shlex.join(["python3", "gatehouse", "snapshot", self.environment.name, *paths])
        if not files or len(files) < len(runs):
            command = f"{DOCKER_RECIPE} | {command} -"
        return (
            f"export GATEHOUSE_URL={settings.PUBLIC_URL.rstrip('/')} GATEHOUSE_PROJECT={self.project.slug}\n"
            "export GATEHOUSE_TOKEN_FILE=~/snapshot-token\n"
            '[ -f gatehouse ] || curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse\n'
            f'{command} "$@"\n'
        )


class CreateSnapshotToken(PageAction, SnapshotSourcesPage):
    """``/projects/<slug>/environments/<name>/settings/snapshots/token/``."""

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Issue a token that can only report for this environment, and show it once."""
        with review_together():
            row, token = issue_token(
                self._get_or_create_account(),
                name="Snapshot job",
                scopes=[TokenScope.SNAPSHOTS],
                expires_at=timezone.now() + _TOKEN_LIFETIME,
                by=self.caller,
            )
        needs_review = self.environment.protected and row.confirmation_id
        review_url = ConfigChange(pk=row.confirmation_id).get_absolute_url() if needs_review else ""
        response = self.render_page(HTTPStatus.CREATED, token=token, review_url=review_url)
        response["Cache-Control"] = "no-store"
        return response

    def _get_or_create_account(self) -> User:
        project, environment = self.project, self.environment
        name = f"{project.slug}-{environment.name}-snapshots"
        if len(name) > _MAX_USERNAME_LENGTH:
            name = f"environment-{environment.pk}-snapshots"
        account = project.service_accounts.filter(
            user__username=name
        ).first() or create_service_account(
            project,
            username=name,
            description=f"Reports the live state of {environment.name}",
            by=self.caller,
        )
        if not account.user.memberships.active().exists():
            role = Role.objects.get(slug="ci")
            grant_membership(
                project, role=role, user=account.user, environments=[environment], by=self.caller
            )
        return account.user


class RetireSource(PageAction, SnapshotSourcesPage):
    """``/projects/<slug>/environments/<name>/settings/snapshots/<id>/retire/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        source = get_object_or_404(self.environment.snapshot_sources, pk=self.kwargs["pk"])
        retire_source(source, reason=self.request.POST.get("reason", ""), by=self.caller)
        return f"The source {source} was retired."
