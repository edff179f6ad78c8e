"""Parsing of search input into a full-text query."""

import pytest

from assurance.log.search_query import SearchTerm, build_tsquery, parse_search_terms


@pytest.mark.parametrize(
    ("typed", "words"),
    [
        ("CR-12", ["cr-12"]),
        ("Priya  approved, CR-12!", ["priya", "approved", "cr-12"]),
        ("sha256:AB12…", ["ab12"]),
        ("payments/production", ["payments/production"]),
        ("created the project", ["created", "project"]),
        ("the", ["the"]),
        ("2026.10.1", ["2026.10.1"]),
        ("(x) 'y' \\ & | ! : *", ["x", "y"]),
        ("!!! ---", []),
        ("a b a b", ["b"]),
    ],
    ids=str,
)
def test_search_input_is_split_into_terms(typed, words):
    assert [term.word for term in parse_search_terms(typed)] == words


def test_leading_hyphen_excludes_term():
    assert parse_search_terms("approved -priya") == [
        SearchTerm("approved"),
        SearchTerm("priya", excluded=True),
    ]


def test_search_is_limited_to_twelve_terms():
    assert len(parse_search_terms(" ".join(f"w{number}" for number in range(100)))) == 12


@pytest.mark.django_db
@pytest.mark.parametrize(
    "typed", ["o'neil", "back\\slash", "a'b\\'c", "';drop", "x:*&y", "é", "日本"]
)
def test_any_input_produces_valid_tsquery(typed):
    from django.db import connection  # noqa: PLC0415 -- needs Django

    with connection.cursor() as cursor:
        cursor.execute("SELECT %s::tsquery", [build_tsquery(parse_search_terms(typed))])
        assert cursor.fetchone()
