"""Vulnerabilities that current scans report, by CVE ID or alias."""

from collections.abc import Iterator, Sequence
from urllib.parse import urlencode

from django.urls import reverse

from portal.search.reports import build_is_listed_sql
from portal.search.source import ProjectFilter, Result, Row, SearchSource, build_excerpt
from portal.search.terms import Condition, Terms, all_of, escape_like
from portal.search.words import TRIGRAM_LENGTH, Word, split_parts


class Vulnerabilities(SearchSource):
    type = "vulnerability"
    label, plural, icon = "Vulnerability", "Vulnerabilities", "bug"
    position = 50
    table = "releases_vulnerability"
    project_id = ""
    columns = "t.name, t.identifiers"
    order = "length(t.name), t.id"

    def build_conditions(self, terms: Terms) -> Iterator[Condition]:
        # No typo tolerance: a similar ID is a different vulnerability.
        upper = [word.text.upper() for word in terms.words]
        if max(map(len, split_parts(terms.text))) >= TRIGRAM_LENGTH:
            patterns = (terms.bind(f"%{escape_like(text)}%") for text in upper)
            yield Condition(all_of(f"t.name LIKE {pattern}" for pattern in patterns))
        yield Condition(f"t.identifiers @> {terms.bind(upper)}::text[]")

    def build_access_condition(self, in_projects: ProjectFilter) -> str:
        return build_is_listed_sql("releases_reportfinding", "vulnerability_id", in_projects)

    def build_results(self, row: Row, words: Sequence[Word]) -> Iterator[Result]:
        aliases = [name for name in row["identifiers"] if name != row["name"]]
        query = urlencode({"vulnerability": row["name"]})
        yield Result(
            title=row["name"],
            url=f"{reverse('deployments:inventory')}?{query}",
            names=[row["name"], *aliases],
            detail=build_excerpt(f"Also known as {', '.join(aliases)}", words) if aliases else "",
        )


SOURCE = Vulnerabilities()
