"""Projects, by slug, name and description."""

from collections.abc import Iterator, Sequence

from django.urls import reverse

from portal.search.analysis import PROJECT_NAME_SQL
from portal.search.source import Result, Row, SearchSource, build_excerpt
from portal.search.terms import Condition, Terms
from portal.search.words import Word


class Projects(SearchSource):
    type = "project"
    label, plural, icon = "Project", "Projects", "stack-2"
    position = 10
    table = "catalog_project"
    project_id = "t.id"
    columns = "t.name, t.description, t.archived_at"
    name = PROJECT_NAME_SQL
    order = "length(t.slug), t.id"

    def build_conditions(self, terms: Terms) -> Iterator[Condition]:
        yield Condition(terms.match_name(self.name))
        yield terms.match_full_text("t.description")

    def build_results(self, row: Row, words: Sequence[Word]) -> Iterator[Result]:
        yield Result(
            title=row["name"],
            url=reverse("portal:project", args=[row["project"]]),
            names=[row["project"], row["name"]],
            detail="Archived" if row["archived_at"] else build_excerpt(row["description"], words),
            project=row["project"],
        )


SOURCE = Projects()
