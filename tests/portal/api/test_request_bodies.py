from contextlib import suppress
from io import BytesIO

import pytest
from hypothesis import given
from hypothesis import strategies as st
from rest_framework.exceptions import ParseError

from portal.api.parsers import MAX_JSON_BODY_BYTES, parse_strict_json
from portal.api.renderers import dumps

PROJECTS = "/api/v1/projects/"


def send(api, raw):
    return api.generic("POST", PROJECTS, raw, content_type="application/json")


@pytest.mark.parametrize(
    ("raw", "expected"),
    [
        (b"{", "line 1, column"),
        (b'{"slug": "a", "slug": "b"}', "twice"),
        (b'{"slug": NaN}', "NaN"),
        (b'{"slug": Infinity}', "Infinity"),
        (b'{"slug": -Infinity}', "-Infinity"),
        (b'{"slug": 1e999}', "too large"),
        (b'{"slug": ' + b"9" * 5000 + b"}", "digits"),
        (b'{"slug": "a\\u0000b"}', "NUL"),
        (b'{"a\\u0000b": 1}', "NUL"),
        (b'[[["a\\u0000b"]]]', "NUL"),
        (b'{"slug": "\\ud800"}', "lone surrogate"),
        (b'{"slug": "\xff"}', "UTF-8"),
        (b"[" * 60 + b"]" * 60, "levels deep"),
        (b"[" * 100_000, "levels deep"),
        (b'{"a":' * 60 + b"1" + b"}" * 60, "levels deep"),
        ("\ufeff{}".encode(), "not valid JSON"),
    ],
)
def test_invalid_json_is_rejected_with_reason(api, raw, expected):
    response = send(api, raw)
    assert response.status_code == 400
    assert expected in response.json()["detail"]


def test_a_body_of_more_than_two_megabytes_is_413(api):
    response = send(api, b'{"slug": "' + b"x" * MAX_JSON_BODY_BYTES + b'"}')
    assert (response.status_code, response.json()["code"]) == (413, "too_large")


def test_another_encoding_is_not_guessed(api):
    response = send(api, '{"slug": "é"}'.encode("latin-1"))
    assert response.status_code == 400


JSON = st.recursive(
    st.none()
    | st.booleans()
    | st.integers(-(2**63), 2**63)
    | st.floats(allow_nan=False, allow_infinity=False)
    | st.text(st.characters(exclude_characters="\0", exclude_categories=["Cs"])),
    lambda inner: (
        st.lists(inner)
        | st.dictionaries(
            st.text(st.characters(exclude_characters="\0", exclude_categories=["Cs"])), inner
        )
    ),
)


@given(JSON)
@pytest.mark.slow
def test_rendered_json_round_trips_through_parser(value):
    assert parse_strict_json(dumps(value)) == value


@given(st.binary(max_size=200))
def test_any_bytes_are_json_or_a_parse_error(raw):
    with suppress(ParseError):
        parse_strict_json(raw)


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("slug", "Upper"),
        ("slug", "x" * 64),
        ("slug", 12),
        ("slug", None),
        ("slug", ""),
        ("name", ["a"]),
        ("name", "x" * 101),
        ("name", True),
        ("risk_tier", "awful"),
        ("risk_tier", 1),
        ("description", "x" * 2001),
        ("owner", "me"),
    ],
)
def test_invalid_field_is_named_in_errors(world, field, value):
    body = {"slug": "new", "name": "New", "risk_tier": "low"} | {field: value}
    response = world.as_("admin").post(PROJECTS, body)
    assert response.status_code == 400
    assert list(response.json()["errors"]) == [field]
    assert response.json()["detail"].startswith(f"{field}: ")


def test_all_invalid_fields_are_reported_together(world):
    response = world.as_("admin").post(PROJECTS, {"slug": 1, "extra": 2})
    assert response.json()["errors"].keys() == {"slug", "extra", "name", "risk_tier"}


@pytest.mark.parametrize("url", ["/accounts/login/", "/api/v1/schema/", "/api/v1/teams/"])
def test_oversized_body_is_rejected_without_being_read(client, settings, url):
    settings.EVIDENCE_MAX_BYTES = 1000
    response = client.post(url, {"file": BytesIO(b"x" * 3_200_000)})
    assert response.status_code == 413
    content_type = "application/problem+json" if url.startswith("/api/") else "text/html"
    assert response["Content-Type"].startswith(content_type)
    assert ("maximum report size is 1000" in response.content.decode()) is (
        content_type == "text/html"
    )
