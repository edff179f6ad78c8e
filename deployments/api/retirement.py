"""API views to retire, reinstate and rename environments, to retire artifacts, and to archive projects."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.environments import EnvironmentSerializer
from catalog.api.projects import ProjectSerializer
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Post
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


class RetireArtifactSerializer(ClosingSerializer):
    """The artifact to retire, and the reason."""

    artifact = StrictCharField(max_length=256)


class ArtifactRetirementSerializer(serializers.Serializer[Any]):
    """The retirement of an artifact from an environment."""

    artifact = serializers.CharField(source="artifact.name")
    retired_at = serializers.DateTimeField()


class RenamingSerializer(StrictSerializer):
    """The new name of an environment."""

    name = StrictCharField(max_length=63)


class EnvironmentLifecycleViewSet(BaseViewSet):
    """Retires, reinstates and renames an environment."""

    tag = "environments"
    serializer_class = EnvironmentSerializer

    @Post("Retire an environment", body=ClosingSerializer)
    def retire(self, request: Request, slug: str, name: str) -> Response:
        """Blocks new deployments. The name and history are kept. Requires `manage_project`."""
        environment = self.get_environment(slug, name)
        updated = retire_environment(
            environment, **self.validate_body(ClosingSerializer), by=self.caller
        )
        return Response(EnvironmentSerializer(updated).data)

    @Post(
        "Retire an artifact from an environment",
        body=RetireArtifactSerializer,
        response=ArtifactRetirementSerializer,
    )
    def retire_artifact(self, request: Request, slug: str, name: str) -> Response:
        """Nothing is stopped. If the artifact is still observed, that is drift. Requires `manage_project`."""
        environment = self.get_environment(slug, name)
        retirement = retire_artifact(
            environment, **self.validate_body(RetireArtifactSerializer), by=self.caller
        )
        return Response(ArtifactRetirementSerializer(retirement).data)

    @Post("Reinstate a retired environment", body=NothingSerializer)
    def reinstate(self, request: Request, slug: str, name: str) -> Response:
        """Restores its roles, deployment target and policy. Requires `manage_project`."""
        environment = self.get_environment(slug, name)
        self.validate_body(NothingSerializer)
        updated = reinstate_environment(environment, by=self.caller)
        return Response(EnvironmentSerializer(updated).data)

    @Post("Rename an environment", body=RenamingSerializer)
    def rename(self, request: Request, slug: str, name: str) -> Response:
        """Fails while a change is in progress.

        The history is kept, and the former name remains as an alias.
        """
        environment = self.get_environment(slug, name)
        updated = rename_environment(
            environment, **self.validate_body(RenamingSerializer), by=self.caller
        )
        return Response(EnvironmentSerializer(updated).data)


class ProjectArchiveViewSet(BaseViewSet):
    """Archives and unarchives a project."""

    tag = "projects"
    serializer_class = ProjectSerializer

    @Post("Archive a project", body=ClosingSerializer)
    def archive(self, request: Request, slug: str) -> Response:
        """Blocks new versions, change requests and deployments. Requires `manage_project`."""
        project = self.get_project(slug)
        updated = archive_project(project, **self.validate_body(ClosingSerializer), by=self.caller)
        return Response(ProjectSerializer(updated).data)

    @Post("Unarchive a project", body=NothingSerializer)
    def unarchive(self, request: Request, slug: str) -> Response:
        """Restores the project to its state before archiving. Requires `manage_project`."""
        project = self.get_project(slug)
        self.validate_body(NothingSerializer)
        return Response(ProjectSerializer(unarchive_project(project, by=self.caller)).data)
