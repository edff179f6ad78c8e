"""Releases, by version, content digest and release notes."""

from collections.abc import Iterator, Sequence
from datetime import datetime

from django.urls import reverse

from portal.search.source import Result, Row, SearchSource, build_excerpt
from portal.search.terms import Condition, Terms
from portal.search.words import Word


class Releases(SearchSource):
    type = "release"
    label, plural, icon = "Release", "Releases", "tag"
    position = 90
    table = "releases_release"
    columns = "t.version, t.notes, t.content_digest, t.sealed_at"

    def build_conditions(self, terms: Terms) -> Iterator[Condition]:
        yield from map(Condition, terms.match_version("lower(t.version)"))
        yield terms.match_full_text("t.notes")
        if terms.hex_prefix:
            yield Condition(terms.match_prefix("t.content_digest", f"sha256:{terms.hex_prefix}"))

    def build_results(self, row: Row, words: Sequence[Word]) -> Iterator[Result]:
        yield Result(
            title=f"{row['project']} {row['version']}",
            url=reverse("releases:release", args=[row["project"], row["version"]]),
            names=[row["version"], row["content_digest"]],
            detail=build_excerpt(row["notes"], words),
            project=row["project"],
            digest=row["content_digest"],
            time=datetime.fromisoformat(row["sealed_at"]),
        )


SOURCE = Releases()
