"""Retire and rename environments, archive projects, and bring them back."""

from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint
from catalog.api.environments import EnvironmentSerializer
from catalog.api.projects import ProjectSerializer
from catalog.api.strict import StrictSerializer, Text
from catalog.models import TokenScope as Scope
from deployments.actions.archive_project import archive_project
from deployments.actions.reinstate_environment import reinstate_environment
from deployments.actions.rename_environment import rename_environment
from deployments.actions.retire_environment import retire_environment
from deployments.actions.unarchive_project import unarchive_project


class ClosingSerializer(StrictSerializer):
    """Why it is not used any more."""

    reason = Text(max_length=2000)


class NothingSerializer(StrictSerializer):
    """Nothing is asked."""


class RetireView(Endpoint):
    """``projects/{slug}/environments/{name}/retire/``."""

    required_scope = Scope.ADMIN

    @call(
        "environments",
        "Retire an environment",
        name="environments_retire",
        body=ClosingSerializer,
        answer=EnvironmentSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str, name: str) -> Response:
        """Nothing is put there any more; name and history stay. Needs ``manage_project``."""
        environment = self.environment(slug, name)
        done = retire_environment(environment, **self.body(ClosingSerializer), by=self.caller)
        return Response(EnvironmentSerializer(done).data)


class ReinstateView(Endpoint):
    """``projects/{slug}/environments/{name}/reinstate/``."""

    required_scope = Scope.ADMIN

    @call(
        "environments",
        "Bring a retired environment back into use",
        name="environments_reinstate",
        body=NothingSerializer,
        answer=EnvironmentSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str, name: str) -> Response:
        """With its roles, its target and its policy. Needs ``manage_project``."""
        environment = self.environment(slug, name)
        self.body(NothingSerializer)
        done = reinstate_environment(environment, by=self.caller)
        return Response(EnvironmentSerializer(done).data)


class RenamingSerializer(StrictSerializer):
    """Another name."""

    name = Text(max_length=63)


class RenameView(Endpoint):
    """``projects/{slug}/environments/{name}/rename/``."""

    required_scope = Scope.ADMIN

    @call(
        "environments",
        "Rename an environment",
        name="environments_rename",
        body=RenamingSerializer,
        answer=EnvironmentSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str, name: str) -> Response:
        """While no change is under way there. It keeps its history, and answers to the former name too."""
        environment = self.environment(slug, name)
        done = rename_environment(environment, **self.body(RenamingSerializer), by=self.caller)
        return Response(EnvironmentSerializer(done).data)


class ArchiveView(Endpoint):
    """``projects/{slug}/archive/``."""

    required_scope = Scope.ADMIN

    @call(
        "projects",
        "Archive a project",
        name="projects_archive",
        body=ClosingSerializer,
        answer=ProjectSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str) -> Response:
        """Nothing new is built, asked for or put anywhere there. Needs ``manage_project``."""
        project = self.project(slug)
        done = archive_project(project, **self.body(ClosingSerializer), by=self.caller)
        return Response(ProjectSerializer(done).data)


class UnarchiveView(Endpoint):
    """``projects/{slug}/unarchive/``."""

    required_scope = Scope.ADMIN

    @call(
        "projects",
        "Bring an archived project back",
        name="projects_unarchive",
        body=NothingSerializer,
        answer=ProjectSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str) -> Response:
        """It goes on where it stood. Needs ``manage_project``."""
        project = self.project(slug)
        self.body(NothingSerializer)
        return Response(ProjectSerializer(unarchive_project(project, by=self.caller)).data)
