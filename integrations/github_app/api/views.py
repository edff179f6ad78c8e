"""API endpoints for the GitHub App."""

from typing import Any, Final

from rest_framework.permissions import AllowAny
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.access.account_authority import require_superuser
from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.openapi import api_operation
from catalog.api.viewsets import BaseViewSet, Delete, Get, Post, Put
from integrations.ci_gates.api.views import (
    MAX_BODY_BYTES,
    GateWebhookResponseSerializer,
    GateWebhookSerializer,
)
from integrations.ci_gates.errors import WebhookRejected
from integrations.github_app.actions.assign import assign_repository, unassign_repository
from integrations.github_app.actions.register import register_app, remove_app
from integrations.github_app.api.serializers import (
    GitHubAppSerializer,
    GitHubAppSettingsSerializer,
    GitHubAppTestSerializer,
    GitHubRepositorySerializer,
    NewGitHubRepositorySerializer,
)
from integrations.github_app.diagnosis import diagnose_app
from integrations.github_app.models import GitHubApp, RepositoryAssignment
from integrations.github_app.webhooks import receive_webhook

_TAG: Final = "GitHub App"


class BaseAppViewSet(BaseViewSet):
    """Requires a superuser for reads too."""

    filter_backends = []

    def initial(self, request: Request, *args: Any, **kwargs: Any) -> None:
        super().initial(request, *args, **kwargs)
        require_superuser(self.caller, "manage the GitHub App")

    def get_app(self) -> GitHubApp:
        """Return the App, or raise ``NotFound``."""
        return get_or_not_found(GitHubApp.objects.all(), "no GitHub App")


class AppViewSet(BaseAppViewSet):
    """The GitHub App of the installation."""

    tag = _TAG
    operation_prefix = "github_app"
    serializer_class = GitHubAppSerializer

    @Get("Get the GitHub App", name="github_app_get")
    def read(self, request: Request) -> Response:
        """Superusers only."""
        return Response(GitHubAppSerializer(self.get_app()).data)

    @Put("Register or change the GitHub App", body=GitHubAppSettingsSerializer)
    def set(self, request: Request) -> Response:
        """Superusers only. Omitted fields keep their values."""
        app = register_app(**self.validate_body(GitHubAppSettingsSerializer), by=self.caller)
        return Response(GitHubAppSerializer(app).data)

    @Delete("Remove the GitHub App", status=204)
    def remove(self, request: Request) -> Response:
        """Superusers only. Unassign its repositories first."""
        remove_app(by=self.caller)
        return Response(status=204)

    @Post("Test the GitHub App", response=GitHubAppTestSerializer)
    def test(self, request: Request) -> Response:
        """Superusers only. Checks the credentials, permissions, webhook and installations."""
        checks = diagnose_app(self.get_app())
        result = {"passed": all(check.passed for check in checks), "checks": checks}
        return Response(GitHubAppTestSerializer(result).data)


class AssignmentViewSet(BaseAppViewSet):
    """The assignments of repositories to projects."""

    tag = _TAG
    operation_prefix = "github_repositories"
    serializer_class = GitHubRepositorySerializer

    @Get("List assigned repositories")
    def list(self, request: Request) -> Response:
        """Superusers only."""
        rows = RepositoryAssignment.objects.select_related("project")
        return self.list_response(rows, GitHubRepositorySerializer)

    @Post("Assign a repository to a project", body=NewGitHubRepositorySerializer, status=201)
    def assign(self, request: Request) -> Response:
        """Superusers only. Assigning it again updates its name, installation and prefix."""
        fields = self.validate_body(NewGitHubRepositorySerializer)
        project = self.get_project(fields.pop("project"))
        assignment = assign_repository(project, **fields, by=self.caller)
        return Response(GitHubRepositorySerializer(assignment).data, status=201)

    @Delete("Unassign a repository", status=204)
    def unassign(self, request: Request, pk: int) -> Response:
        """Superusers only. The project can no longer use the App there."""
        unassign_repository(pk, by=self.caller)
        return Response(status=204)


class WebhookView(BaseApiView):
    """``github-app/webhook/``: authenticated by the webhook signature, not by an account."""

    authentication_classes = []
    permission_classes = [AllowAny]

    @api_operation(
        _TAG,
        "Receive a webhook from GitHub",
        name="github_app_webhook",
        body=GateWebhookSerializer,
        response=GateWebhookResponseSerializer,
    )
    def post(self, request: Request) -> Response:
        """One URL for all repositories. The decision is sent later in a callback."""
        body: bytes = request.stream.read(MAX_BODY_BYTES + 1) if request.stream else b""
        if len(body) > MAX_BODY_BYTES:
            raise WebhookRejected(f"The request body is larger than {MAX_BODY_BYTES} bytes.")
        return Response({"detail": receive_webhook(request.headers, body)})
