"""Environments, by name."""

from collections.abc import Iterator, Sequence

from django.urls import reverse

from portal.search.source import Result, Row, SearchSource
from portal.search.words import Word


class Environments(SearchSource):
    type = "environment"
    label, plural, icon = "Environment", "Environments", "server-2"
    position = 20
    table = "catalog_environment"
    joins = "LEFT JOIN catalog_project project ON project.id = t.project_id"
    columns = "t.name, t.retired_at, project.name AS project_name"
    name = "lower(t.name)"
    order = "length(t.name), t.id"

    def build_results(self, row: Row, words: Sequence[Word]) -> Iterator[Result]:
        yield Result(
            title=f"{row['project']} / {row['name']}",
            url=reverse("deployments:environment", args=[row["project"], row["name"]]),
            names=[row["name"], f"{row['project_name']} {row['name']}"],
            detail="Retired" if row["retired_at"] else "",
            project=row["project"],
        )


SOURCE = Environments()
