"""API views to retire, reinstate and rename environments, to retire artifacts, and to archive projects."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.environments import EnvironmentSerializer
from catalog.api.openapi import api_operation
from catalog.api.projects import ProjectSerializer
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.models import TokenScope as Scope
from deployments.actions.archive_project import archive_project
from deployments.actions.reinstate_environment import reinstate_environment
from deployments.actions.rename_environment import rename_environment
from deployments.actions.retire_artifact import retire_artifact
from deployments.actions.retire_environment import retire_environment
from deployments.actions.unarchive_project import unarchive_project


class ClosingSerializer(StrictSerializer):
    """The reason for retiring or archiving something."""

    reason = StrictCharField(max_length=2000)


class NothingSerializer(StrictSerializer):
    """An empty request body."""


class RetireEnvironmentView(BaseApiView):
    """``projects/{slug}/environments/{name}/retire/``."""

    required_scope = Scope.ADMIN

    @api_operation(
        "environments",
        "Retire an environment",
        name="environments_retire",
        body=ClosingSerializer,
        response=EnvironmentSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str, name: str) -> Response:
        """Blocks new deployments. The name and history are kept. Requires `manage_project`."""
        environment = self.get_environment(slug, name)
        updated = retire_environment(
            environment, **self.validate_body(ClosingSerializer), by=self.caller
        )
        return Response(EnvironmentSerializer(updated).data)


class RetireArtifactSerializer(ClosingSerializer):
    """The artifact to retire, and the reason."""

    artifact = StrictCharField(max_length=256)


class ArtifactRetirementSerializer(serializers.Serializer[Any]):
    """The retirement of an artifact from an environment."""

    artifact = serializers.CharField(source="artifact.name")
    retired_at = serializers.DateTimeField()


class RetireArtifactView(BaseApiView):
    """``projects/{slug}/environments/{name}/retire-artifact/``."""

    @api_operation(
        "environments",
        "Retire an artifact from an environment",
        name="environments_retire_artifact",
        body=RetireArtifactSerializer,
        response=ArtifactRetirementSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str, name: str) -> Response:
        """Nothing is stopped. If the artifact is still observed, that is drift. Requires `manage_project`."""
        environment = self.get_environment(slug, name)
        retirement = retire_artifact(
            environment, **self.validate_body(RetireArtifactSerializer), by=self.caller
        )
        return Response(ArtifactRetirementSerializer(retirement).data)


class ReinstateEnvironmentView(BaseApiView):
    """``projects/{slug}/environments/{name}/reinstate/``."""

    required_scope = Scope.ADMIN

    @api_operation(
        "environments",
        "Reinstate a retired environment",
        name="environments_reinstate",
        body=NothingSerializer,
        response=EnvironmentSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str, name: str) -> Response:
        """Restores its roles, deployment target and policy. Requires `manage_project`."""
        environment = self.get_environment(slug, name)
        self.validate_body(NothingSerializer)
        updated = reinstate_environment(environment, by=self.caller)
        return Response(EnvironmentSerializer(updated).data)


class RenamingSerializer(StrictSerializer):
    """The new name of an environment."""

    name = StrictCharField(max_length=63)


class RenameEnvironmentView(BaseApiView):
    """``projects/{slug}/environments/{name}/rename/``."""

    required_scope = Scope.ADMIN

    @api_operation(
        "environments",
        "Rename an environment",
        name="environments_rename",
        body=RenamingSerializer,
        response=EnvironmentSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str, name: str) -> Response:
        """Fails while a change is in progress.

        The history is kept, and the former name remains as an alias.
        """
        environment = self.get_environment(slug, name)
        updated = rename_environment(
            environment, **self.validate_body(RenamingSerializer), by=self.caller
        )
        return Response(EnvironmentSerializer(updated).data)


class ArchiveProjectView(BaseApiView):
    """``projects/{slug}/archive/``."""

    required_scope = Scope.ADMIN

    @api_operation(
        "projects",
        "Archive a project",
        name="projects_archive",
        body=ClosingSerializer,
        response=ProjectSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str) -> Response:
        """Blocks new versions, change requests and deployments. Requires `manage_project`."""
        project = self.get_project(slug)
        updated = archive_project(project, **self.validate_body(ClosingSerializer), by=self.caller)
        return Response(ProjectSerializer(updated).data)


class UnarchiveProjectView(BaseApiView):
    """``projects/{slug}/unarchive/``."""

    required_scope = Scope.ADMIN

    @api_operation(
        "projects",
        "Unarchive a project",
        name="projects_unarchive",
        body=NothingSerializer,
        response=ProjectSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str) -> Response:
        """Restores the project to its state before archiving. Requires `manage_project`."""
        project = self.get_project(slug)
        self.validate_body(NothingSerializer)
        return Response(ProjectSerializer(unarchive_project(project, by=self.caller)).data)
