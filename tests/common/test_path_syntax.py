"""The path syntax of other tools is recognized and translated."""

import pytest

from common.path_syntax import describe_foreign_syntax


@pytest.mark.parametrize(
    "pattern",
    [
        "/migrations/", "migrations", "*.sql", "./migrations", "migrations/*", "**/migrations/**", "*",
        ".github/", ".env", ".*", ".*.yml", "packages/@acme/ui/", "app/(auth)/[id]/", "routes/$id.tsx",
        "My Documents/", "[Mm]akefile", "c++/", "logo@2x.png", "@types/",
    ],
)  # fmt: skip
def test_own_syntax_is_accepted(pattern):
    assert describe_foreign_syntax(pattern) == ""


@pytest.mark.parametrize(
    ("pattern", "advice"),
    [
        ("migrations/ *.sql", "Did you mean migrations/, *.sql?"),
        ("migrations/; *.sql", "Did you mean migrations/, *.sql?"),
        ("/migrations/ @acme/dba", "Did you mean /migrations/? Owners are"),
        ("*.go dba@example.com # Go", "Did you mean *.go?"),
        ("'*.sql'", "Did you mean *.sql?"),
        ("^migrations/.*$", "Did you mean migrations/**?"),
        (r".*\.sql", "Did you mean **/*.sql?"),
        ("^(db|sql)/", "Did you mean /db/, /sql/?"),
        (".sql", "Did you mean *.sql?"),
        ("**.js", "Did you mean **/*.js?"),
        ("src/*.{js,ts}", "Did you mean src/*.js, src/*.ts?"),
        ("db\\migrations", "Did you mean db/migrations?"),
        ("!docs/**", "Negations are not supported"),
        ("[Database]", "CODEOWNERS section"),
        ("$CI_PROJECT_DIR/db", "Variables are not expanded"),
        ("https://example.com/acme/tree/main/db", "not a relative path"),
        ("../db", "Enter one path"),
        ("^a" + " @@@" * 48 + " b", "not a valid path"),
        ("{a,b}" * 40, "not a valid path"),
    ],
)
def test_foreign_syntax_is_explained(pattern, advice):
    assert advice in describe_foreign_syntax(pattern)
