"""API views for lineage graphs."""

from dataclasses import asdict
from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint, one
from catalog.models import ArtifactVersion
from deployments.lineage.graph import Graph, Kind
from deployments.lineage.queries import (
    FOR_THE_API,
    lineage_of,
    lineage_of_environment,
    lineage_of_record,
)
from models_registry.models import ModelVersion
from releases.parsers.pins import ALGORITHMS, STRENGTHS


class NodeSerializer(serializers.Serializer[Any]):
    """A dataset, training run, version, release or deployment."""

    id = serializers.CharField(help_text="A stable node ID. It is not used in any other endpoint.")
    kind = serializers.ChoiceField([(str(kind), str(kind)) for kind in Kind])
    name = serializers.CharField()
    detail = serializers.CharField()
    digest = serializers.CharField(
        help_text="The digest of a dataset or version. Empty if there is none."
    )
    strength = serializers.ChoiceField(
        [(strength, strength) for strength in STRENGTHS],
        allow_blank=True,
        help_text="For datasets: how reliably the digest identifies the content.",
    )
    algorithm = serializers.ChoiceField(
        [(name, algorithm.words) for name, algorithm in ALGORITHMS.items() if name],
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


class VersionLineageView(Endpoint):
    """``artifact-versions/{id}/lineage/``."""

    @call(
        "lineage",
        "Get the lineage of an artifact version",
        name="artifact_version_lineage",
        answer=LineageSerializer,
    )
    def get(self, request: Request, pk: int) -> Response:
        """Includes datasets, the training run, releases with their other versions, and deployments."""
        visible = ArtifactVersion.objects.visible_to(self.caller)
        versions = visible.filter(pk=pk).select_related("artifact__project")
        version = one(versions, f"no artifact version {pk}")
        return _answer(lineage_of(version, bounds=FOR_THE_API))


class ModelVersionLineageView(Endpoint):
    """``model-versions/{id}/lineage/``."""

    @call(
        "lineage",
        "Get the lineage of a model version",
        name="model_version_lineage",
        answer=LineageSerializer,
    )
    def get(self, request: Request, pk: int) -> Response:
        """Until the version's digest is known, the graph contains only its inputs."""
        visible = ModelVersion.objects.visible_to(self.caller).filter(pk=pk)
        related = visible.select_related(
            "model__registry__project", "model__artifact", "artifact_version"
        )
        record = one(related, f"no model version {pk}")
        return _answer(lineage_of_record(record, bounds=FOR_THE_API))


class EnvironmentLineageView(Endpoint):
    """``projects/{slug}/environments/{name}/lineage/``."""

    @call(
        "lineage",
        "Get the lineage of an environment",
        name="environments_lineage",
        answer=LineageSerializer,
    )
    def get(self, request: Request, slug: str, name: str) -> Response:
        """Includes every deployed version with its release and its inputs."""
        environment = self.environment(slug, name)
        graph = lineage_of_environment(environment, bounds=FOR_THE_API)
        return _answer(graph)


def _answer(graph: Graph) -> Response:
    document = {
        "nodes": [asdict(node) for node in graph.nodes],
        "edges": [asdict(edge) for edge in graph.edges],
        "remarks": graph.remarks,
    }
    return Response(LineageSerializer(document).data)
