"""Lineage pages for versions, model versions, environments and datasets."""

from typing import Any

from django.shortcuts import get_object_or_404
from django.urls import reverse

from catalog.models import ArtifactKind, ArtifactVersion
from catalog.views.page import Page
from catalog.views.projects import EnvironmentPart
from deployments.forms import DataForm
from deployments.lineage import uses
from deployments.lineage.drawn import picture_of
from deployments.lineage.graph import Graph
from deployments.lineage.queries import (
    FOR_A_PAGE,
    lineage_of,
    lineage_of_environment,
    lineage_of_record,
)
from deployments.lineage.states import address_of_data, states_named
from models_registry.models import ModelVersion


class VersionLineage(Page):
    """``/artifact-versions/<id>/lineage/``."""

    template_name = "deployments/lineage/version.html"

    def context(self) -> dict[str, Any]:
        """Return the version's lineage, or 404 if it is not visible."""
        visible = ArtifactVersion.objects.visible_to(self.caller)
        version = get_object_or_404(
            visible.select_related("artifact__project"), pk=self.kwargs["pk"]
        )
        page = reverse("releases:artifact-version", args=[version.pk])
        return self._shown(
            version.artifact.project,
            str(version),
            page,
            lineage_of(version, bounds=FOR_A_PAGE),
            is_compared=version.artifact.kind == ArtifactKind.MODEL,
            data_url=(
                address_of_data(version.digest)
                if version.artifact.kind == ArtifactKind.DATASET
                else ""
            ),
        )

    def _shown(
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
            "picture": picture_of(graph),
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

    def context(self) -> dict[str, Any]:
        """Return the model version's lineage, or 404 if it is not visible."""
        visible = ModelVersion.objects.visible_to(self.caller)
        related = visible.select_related(
            "model__registry__project", "model__artifact", "artifact_version"
        )
        model_version = get_object_or_404(related, pk=self.kwargs["pk"])
        return self._shown(
            model_version.model.registry.project,
            str(model_version),
            reverse("models_registry:version", args=[model_version.pk]),
            lineage_of_record(model_version, bounds=FOR_A_PAGE),
            is_compared=model_version.artifact_version_id is not None,
        )


class EnvironmentLineage(EnvironmentPart):
    """``/projects/<slug>/environments/<name>/lineage/``: the lineage of the deployed versions."""

    template_name = "deployments/lineage/environment.html"

    def context(self) -> dict[str, Any]:
        graph = lineage_of_environment(self.environment, bounds=FOR_A_PAGE)
        return {**super().context(), "picture": picture_of(graph)}


class DataPage(Page):
    """``/data/?q=``: the versions built from a dataset, and where they are deployed."""

    template_name = "deployments/lineage/data.html"

    def context(self) -> dict[str, Any]:
        """Show the usage for a digest, or the dataset's versions for a name."""
        form = DataForm(self.request.GET or None)
        query = form.cleaned_data["q"] if form.is_valid() else ""
        versions = []
        if query and ":" not in query:  # a name may look like a digest, such as 20261101
            versions = states_named(query, reader=self.caller, most=uses.FOR_THE_API)
        is_digest_query = bool(query) and not versions
        return {
            "filter": form,
            "asked": query,
            "named": versions,
            "uses": uses.uses_of(query, reader=self.caller, most=uses.FOR_A_PAGE)
            if is_digest_query
            else None,
        }
