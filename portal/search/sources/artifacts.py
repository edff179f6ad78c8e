"""Artifacts, by name. Registered models have their own source."""

from collections.abc import Iterator, Sequence

from django.urls import reverse

from catalog.models import ArtifactKind
from portal.search.source import Result, Row, SearchSource
from portal.search.terms import Condition, Terms
from portal.search.words import Word


class Artifacts(SearchSource):
    type = "artifact"
    label, plural, icon = "Artifact", "Artifacts", "box"
    position = 40
    table = "catalog_artifact"
    joins = "LEFT JOIN models_registry_registeredmodel model ON model.artifact_id = t.id"
    columns = """t.name, t.kind, model.id AS model,
        (SELECT max(id) FROM catalog_artifactversion WHERE artifact_id = t.id) AS latest"""
    name = "lower(t.name)"
    order = "length(t.name), t.id"

    def build_conditions(self, terms: Terms) -> Iterator[Condition]:
        is_model = "t.id IN (SELECT artifact_id FROM models_registry_registeredmodel)"
        yield Condition(f"{terms.match_name(self.name)} AND NOT {is_model}")

    def build_results(self, row: Row, words: Sequence[Word]) -> Iterator[Result]:
        if row["latest"] and not row["model"]:
            yield Result(
                title=row["name"],
                url=reverse("releases:artifact-version", args=[row["latest"]]),
                names=[row["name"]],
                detail=str(ArtifactKind(row["kind"]).label),
                project=row["project"],
            )


SOURCE = Artifacts()
