"""The commits that CI reported for artifact versions, by SHA and subject. Never by author."""

import re
from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import Final

from django.urls import reverse

from portal.search.source import Result, Row, SearchSource
from portal.search.terms import Condition, Terms, all_of
from portal.search.words import Word

_SUBJECTS: Final = "jsonb_path_query_array(t.commits, '$[*].title')::text"
_SHAS: Final = """array_to_tsvector(array_remove(string_to_array(
    translate(lower(jsonb_path_query_array(t.commits, '$[*].id')::text), '[]" ', ''), ','
), ''))"""
_IN_ONE_COMMIT_SQL: Final = (
    "EXISTS (SELECT FROM jsonb_array_elements(t.commits) entry WHERE {condition})"
)


class Commits(SearchSource):
    type = "commit"
    label, plural, icon = "Commit", "Commits", "git-commit"
    position = 110
    table = "catalog_commitlist"
    key = "t.version_id"
    joins = """JOIN catalog_artifactversion version ON version.id = t.version_id
        JOIN catalog_artifact artifact ON artifact.id = version.artifact_id"""
    project_id = "artifact.project_id"
    columns = "t.commits, artifact.name, version.version, version.registered_at"
    order = "t.version_id DESC"

    def build_conditions(self, terms: Terms) -> Iterator[Condition]:
        if terms.hex_prefix:
            yield Condition(f"{_SHAS} @@ {terms.bind(f'{terms.hex_prefix}:*')}::tsquery")
        in_any = terms.match_full_text(_SUBJECTS)
        in_one = _IN_ONE_COMMIT_SQL.format(condition=terms.match_words("(entry ->> 'title')"))
        yield Condition(all_of([in_any.check, in_one]), in_any.candidates)

    def build_results(self, row: Row, words: Sequence[Word]) -> Iterator[Result]:
        """Return the commits of the list that match the most words. The others name the project."""
        patterns = [(word.text, re.compile(word.pattern, re.IGNORECASE)) for word in words]
        counts = [
            sum(
                commit["id"].lower().startswith(text) or bool(pattern.search(commit["title"]))
                for text, pattern in patterns
            )
            for commit in row["commits"]
        ]
        best = max(1, *counts)
        for commit, count in zip(row["commits"], counts, strict=True):
            if count == best:
                yield Result(
                    title=f"{commit['id'][:10]} {commit['title']}",
                    url=reverse("releases:artifact-version", args=[row["id"]]),
                    names=[commit["id"]],
                    detail=f"In {row['name']} {row['version']}",
                    project=row["project"],
                    time=datetime.fromisoformat(row["registered_at"]),
                )


SOURCE = Commits()
