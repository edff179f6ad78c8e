"""Packages that current SBOMs and scans list, by name."""

import re
from collections.abc import Iterator, Sequence
from urllib.parse import urlencode

from django.urls import reverse

from portal.search.reports import build_is_listed_sql
from portal.search.source import ProjectFilter, Result, Row, SearchSource
from portal.search.words import Word


class Packages(SearchSource):
    type = "package"
    label, plural, icon = "Package", "Packages", "package"
    position = 60
    table = "releases_package"
    project_id = ""
    columns = "t.name, t.ecosystem"
    name = "t.key"
    order = "length(t.key), t.id"

    def build_access_condition(self, in_projects: ProjectFilter) -> str:
        return build_is_listed_sql("releases_reportcomponent", "package_id", in_projects)

    def build_results(self, row: Row, words: Sequence[Word]) -> Iterator[Result]:
        yield Result(
            title=row["name"],
            url=f"{reverse('deployments:inventory')}?{urlencode({'package': row['name']})}",
            names=[row["name"], re.split("[:/]", row["name"])[-1]],
            detail=row["ecosystem"],
        )


SOURCE = Packages()
