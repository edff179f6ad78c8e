"""API views for lineage graphs."""

from dataclasses import asdict
from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import get_or_not_found
from catalog.api.viewsets import BaseViewSet, Get
from catalog.models import ArtifactVersion
from deployments.lineage.graph import Graph, NodeKind
from deployments.lineage.queries import (
    API_GRAPH_LIMITS,
    get_environment_lineage,
    get_model_version_lineage,
    get_version_lineage,
)
from models_registry.models import ModelVersion
from report_formats.facts.dataset_versions import DIGEST_ALGORITHMS, DIGEST_STRENGTHS


class NodeSerializer(serializers.Serializer[Any]):
    """A dataset, training run, version, release or deployment."""

    id = serializers.CharField(help_text="A stable node ID. It is not used in any other endpoint.")
    kind = serializers.ChoiceField([(str(kind), str(kind)) for kind in NodeKind])
    name = serializers.CharField()
    detail = serializers.CharField()
    digest = serializers.CharField(
        help_text="The digest of a dataset or version. Empty if there is none."
    )
    strength = serializers.ChoiceField(
        [(strength, strength) for strength in DIGEST_STRENGTHS],
        allow_blank=True,
        help_text="For datasets: how reliably the digest identifies the content.",
    )
    algorithm = serializers.ChoiceField(
        [(name, algorithm.label) for name, algorithm in DIGEST_ALGORITHMS.items() if name],
        allow_blank=True,
        help_text="For datasets: the digest algorithm.",
    )
    state = serializers.CharField(
        help_text="For deployments: `serving`, `replaced`, or the deployment's own state."
    )
    at = serializers.DateTimeField(
        allow_null=True,
        help_text="When the release was created, or when the deployment ended or started.",
    )
    level = serializers.IntegerField(help_text="The zero-based column, from the left.")
    is_subject = serializers.BooleanField()
    is_live = serializers.BooleanField(
        help_text="Whether the node is currently deployed, or is an input of a node that is."
    )
    url = serializers.CharField(help_text="The URL of the node's page. Empty if there is none.")


class EdgeSerializer(serializers.Serializer[Any]):
    """A link from an input to its output, always from a lower level to a higher one."""

    source = serializers.CharField()  # type: ignore[assignment]  # a field's name that the base class uses otherwise
    target = serializers.CharField()


class LineageSerializer(serializers.Serializer[Any]):
    """A lineage graph. `remarks` lists missing and omitted information."""

    nodes = NodeSerializer(many=True)
    edges = EdgeSerializer(many=True)
    remarks = serializers.ListField(child=serializers.CharField())


class LineageViewSet(BaseViewSet):
    """Lineage graphs."""

    tag = "lineage"
    serializer_class = LineageSerializer

    @Get("Get the lineage of an artifact version", name="artifact_version_lineage")
    def read_artifact_version(self, request: Request, pk: int) -> Response:
        """Includes datasets, the training run, releases with their other versions, and deployments."""
        visible = ArtifactVersion.objects.visible_to(self.caller)
        versions = visible.filter(pk=pk).select_related("artifact__project")
        version = get_or_not_found(versions, f"no artifact version {pk}")
        return _graph_response(get_version_lineage(version, limits=API_GRAPH_LIMITS))

    @Get("Get the lineage of a model version", name="model_version_lineage")
    def read_model_version(self, request: Request, pk: int) -> Response:
        """Until the version's digest is known, the graph contains only its inputs."""
        visible = ModelVersion.objects.visible_to(self.caller).filter(pk=pk)
        related = visible.select_related(
            "model__registry__project", "model__artifact", "artifact_version"
        )
        record = get_or_not_found(related, f"no model version {pk}")
        return _graph_response(get_model_version_lineage(record, limits=API_GRAPH_LIMITS))

    @Get("Get the lineage of an environment", name="environments_lineage")
    def read_environment(self, request: Request, slug: str, name: str) -> Response:
        """Includes every deployed version with its release and its inputs."""
        environment = self.get_environment(slug, name)
        graph = get_environment_lineage(environment, limits=API_GRAPH_LIMITS)
        return _graph_response(graph)


def _graph_response(graph: Graph) -> Response:
    document = {
        "nodes": [asdict(node) for node in graph.nodes],
        "edges": [asdict(edge) for edge in graph.edges],
        "remarks": graph.remarks,
    }
    return Response(LineageSerializer(document).data)
