"""Artifact versions, by artifact name, version, digest and source commit."""

from collections.abc import Iterator, Sequence
from datetime import datetime

from django.urls import reverse

from portal.search.source import Result, Row, SearchSource
from portal.search.terms import Condition, Terms
from portal.search.words import Word


def _match_artifact(terms: Terms) -> str:
    template = "t.artifact_id IN (SELECT id FROM catalog_artifact WHERE {})"
    return template.format(terms.match_name("lower(name)"))


class ArtifactVersions(SearchSource):
    type = "artifact_version"
    label, plural, icon = "Artifact version", "Artifact versions", "versions"
    position = 120
    table = "catalog_artifactversion"
    joins = "JOIN catalog_artifact artifact ON artifact.id = t.artifact_id"
    project_id = "artifact.project_id"
    columns = (
        "artifact.name, artifact.registry_name, t.version, t.digest, t.commit, t.registered_at"
    )

    def build_conditions(self, terms: Terms) -> Iterator[Condition]:
        yield Condition(_match_artifact(terms))
        name, version = (Terms(w, terms.parameters) for w in (terms.words[:-1], terms.words[-1:]))
        for condition in version.match_version("lower(t.version)"):
            yield Condition(f"{condition} AND {_match_artifact(name)}" if name.words else condition)
        if terms.hex_prefix:
            yield Condition(terms.match_prefix("t.digest", f"sha256:{terms.hex_prefix}"))
            yield Condition(terms.match_prefix("t.commit", terms.hex_prefix))

    def build_results(self, row: Row, words: Sequence[Word]) -> Iterator[Result]:
        title = f"{row['registry_name'] or row['name']} {row['version']}"
        yield Result(
            title=title,
            url=reverse("releases:artifact-version", args=[row["id"]]),
            names=[title, row["version"], row["digest"], row["commit"]],
            detail=f"Built from commit {row['commit'][:10]}" if row["commit"] else "",
            project=row["project"],
            digest=row["digest"],
            time=datetime.fromisoformat(row["registered_at"]),
        )


SOURCE = ArtifactVersions()
