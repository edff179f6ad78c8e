"""Lineage pages for versions, model versions, environments and datasets."""

from typing import Any

from django.shortcuts import get_object_or_404
from django.urls import reverse

from catalog.models import ArtifactKind, ArtifactVersion
from catalog.views.page import Page
from catalog.views.projects import BaseEnvironmentPage
from deployments.forms import DatasetSearchForm
from deployments.lineage import dataset_usage
from deployments.lineage.dataset_versions import find_dataset_versions, get_dataset_url
from deployments.lineage.graph import Graph
from deployments.lineage.layout import layout_graph
from deployments.lineage.queries import (
    PAGE_GRAPH_LIMITS,
    get_environment_lineage,
    get_model_version_lineage,
    get_version_lineage,
)
from models_registry.models import ModelVersion


class VersionLineage(Page):
    """``/artifact-versions/<id>/lineage/``."""

    template_name = "deployments/lineage/version.html"

    def get_context(self) -> dict[str, Any]:
        """Return the version's lineage, or 404 if it is not visible."""
        visible = ArtifactVersion.objects.visible_to(self.caller)
        version = get_object_or_404(
            visible.select_related("artifact__project"), pk=self.kwargs["pk"]
        )
        page = reverse("releases:artifact-version", args=[version.pk])
        return self._build_context(
            version.artifact.project,
            str(version),
            page,
            get_version_lineage(version, limits=PAGE_GRAPH_LIMITS),
            is_compared=version.artifact.kind == ArtifactKind.MODEL,
            data_url=(
                get_dataset_url(version.digest)
                if version.artifact.kind == ArtifactKind.DATASET
                else ""
            ),
        )

    def _build_context(
        self,
        project: Any,
        name: str,
        page: str,
        graph: Graph,
        *,
        is_compared: bool,
        data_url: str = "",
    ) -> dict[str, Any]:
        return {
            "project": project,
            "name": name,
            "picture": layout_graph(graph),
            "data_url": data_url,
            "comparison_url": f"{page}#comparison" if is_compared else "",
            "crumbs": [
                ("Projects", reverse("catalog:projects")),
                (project.name, reverse("portal:project", args=[project.slug])),
                (name, page),
            ],
        }


class ModelVersionLineage(VersionLineage):
    """``/model-versions/<id>/lineage/``."""

    def get_context(self) -> dict[str, Any]:
        """Return the model version's lineage, or 404 if it is not visible."""
        visible = ModelVersion.objects.visible_to(self.caller)
        related = visible.select_related(
            "model__registry__project", "model__artifact", "artifact_version"
        )
        model_version = get_object_or_404(related, pk=self.kwargs["pk"])
        return self._build_context(
            model_version.model.registry.project,
            str(model_version),
            reverse("models_registry:version", args=[model_version.pk]),
            get_model_version_lineage(model_version, limits=PAGE_GRAPH_LIMITS),
            is_compared=model_version.artifact_version_id is not None,
        )


class EnvironmentLineage(BaseEnvironmentPage):
    """``/projects/<slug>/environments/<name>/lineage/``: the lineage of the deployed versions."""

    template_name = "deployments/lineage/environment.html"

    def get_context(self) -> dict[str, Any]:
        graph = get_environment_lineage(self.environment, limits=PAGE_GRAPH_LIMITS)
        return {**super().get_context(), "picture": layout_graph(graph)}


class DatasetPage(Page):
    """``/data/?q=``: the versions built from a dataset, and where they are deployed."""

    template_name = "deployments/lineage/dataset.html"

    def get_context(self) -> dict[str, Any]:
        """Show the usage for a digest, or the dataset's versions for a name."""
        form = DatasetSearchForm(self.request.GET or None)
        query = form.cleaned_data["q"] if form.is_valid() else ""
        versions = []
        if query and ":" not in query:  # a name may look like a digest, such as 20261101
            versions = find_dataset_versions(
                query, reader=self.caller, limit=dataset_usage.MAX_API_RESULTS
            )
        is_digest_query = bool(query) and not versions
        return {
            "filter": form,
            "asked": query,
            "named": versions,
            "uses": dataset_usage.get_dataset_usage(
                query, reader=self.caller, limit=dataset_usage.MAX_PAGE_RESULTS
            )
            if is_digest_query
            else None,
        }
