"""API views for Kubernetes clusters."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Delete, Get, Patch, Post
from catalog.errors import InvalidInput
from catalog.models import Project
from deployments.actions.create_cluster import create_cluster
from deployments.actions.remove_cluster import remove_cluster
from deployments.actions.update_cluster import update_cluster
from deployments.models import Cluster
from deployments.targets.cluster_access import warn_about_access
from deployments.targets.clusters import require_cluster_administrator


class ClusterSerializer(serializers.Serializer[Any]):
    """A Kubernetes cluster. Its credentials are a mounted file, and only the file name is stored."""

    name = serializers.CharField()
    server = serializers.CharField()
    shared_namespaces = serializers.ListField(
        child=serializers.CharField(), help_text="Namespaces that several projects may use."
    )
    created_at = serializers.DateTimeField()


class ClusterChangesSerializer(StrictSerializer):
    """The fields to change. `credentials` is the name of the mounted file."""

    server = StrictCharField(max_length=300, required=False, allow_blank=True)
    credentials = StrictCharField(max_length=100, required=False, allow_blank=True)
    shared_namespaces = serializers.ListField(
        child=StrictCharField(max_length=63),
        required=False,
        max_length=100,
        help_text="Namespaces that several projects may use, each with its own label selector.",
    )


class NamedClusterSerializer(ClusterChangesSerializer):
    """A cluster's name and settings."""

    name = StrictCharField(max_length=63)


class NewClusterSerializer(NamedClusterSerializer):
    """A new cluster. `credentials` is the name of the mounted file."""

    projects = serializers.ListField(
        child=StrictCharField(max_length=63),
        required=False,
        max_length=1000,
        help_text="The slugs of the projects that may use the credentials. If omitted, all may.",
    )


class ClusterDetailSerializer(ClusterSerializer):
    """A cluster, with a warning if all projects may use it."""

    warnings = serializers.SerializerMethodField()

    def get_warnings(self, cluster: Cluster) -> list[str]:
        return warn_about_access(cluster)


class ClusterFilter(filters.FilterSet):
    class Meta:
        model = Cluster
        fields = ["name"]


class ClusterViewSet(BaseViewSet):
    """Kubernetes clusters."""

    tag = "clusters"
    serializer_class = ClusterDetailSerializer
    filterset_class = ClusterFilter

    @Get("List clusters", response=ClusterSerializer(many=True))
    def list(self, request: Request) -> Response:
        """Lists every cluster, including those that are restricted to some projects."""
        return self.list_response(Cluster.objects.all(), ClusterSerializer)

    @Post("Add a cluster", body=NewClusterSerializer, status=201)
    def create(self, request: Request) -> Response:
        """Requires administrator access."""
        fields = self.validate_body(NewClusterSerializer)
        if "projects" in fields:
            require_cluster_administrator(self.caller, "add")  # before any project is looked up
            fields["projects"] = list(map(_get_project, fields["projects"]))
        cluster = create_cluster(**fields, by=self.caller)
        return Response(ClusterDetailSerializer(cluster).data, status=201)

    @Get("Get a cluster")
    def read(self, request: Request, name: str) -> Response:
        """Returns the cluster with the given name."""
        return Response(ClusterDetailSerializer(_get_cluster(name)).data)

    @Patch("Change a cluster", body=ClusterChangesSerializer)
    def update(self, request: Request, name: str) -> Response:
        """Requires administrator access. A new `server` or `credentials` invalidates open approvals."""
        cluster = _get_cluster(name)
        fields = self.validate_body(ClusterChangesSerializer)
        return Response(
            ClusterDetailSerializer(update_cluster(cluster, **fields, by=self.caller)).data
        )

    @Delete("Remove a cluster", status=204)
    def remove(self, request: Request, name: str) -> Response:
        """Requires administrator access. Returns 409 while a deployment target uses the cluster."""
        remove_cluster(_get_cluster(name), by=self.caller)
        return Response(status=204)


def _get_cluster(name: str) -> Cluster:
    return get_or_not_found(Cluster.objects.filter(name=name), f"no cluster {name}")


def _get_project(slug: str) -> Project:
    project = Project.objects.filter(slug=slug).first()
    if project is None:
        raise InvalidInput.for_field("projects", f"Project {slug!r} does not exist.")
    return project
