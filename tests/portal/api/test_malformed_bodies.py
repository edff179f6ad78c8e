"""A body that cannot be parsed returns a problem response and writes nothing."""

import pytest

from tests.support.api_clients import assert_problem
from tests.support.row_counts import count_rows


def post(client, path, body, content_type):
    before = count_rows()
    response = client.generic("POST", f"/api/v1/{path}", body, content_type)
    assert count_rows() == before
    return response


@pytest.mark.parametrize(
    ("raw", "expected"),
    [
        (b"", "required"),
        (b"{", "line 1"),
        (b"null", ""),
        (b"[]", ""),
        (b'"text"', ""),
        (b'{"slug": NaN}', "NaN"),
        (b'{"slug": Infinity}', "Infinity"),
        (b'{"slug": "a\\u0000b", "name": "n", "risk_tier": "low"}', "NUL"),
        (b'{"slug": "a\x00b"}', ""),
        (b'{"slug": "\xff\xfe"}', "UTF-8"),
        (b'{"slug": "\\ud800"}', "surrogate"),
        (b"[" * 100_000, "deep"),
        (b'{"a":' * 5000 + b"1" + b"}" * 5000, "deep"),
        (b'{"slug": ' + b"9" * 100_000 + b"}", "digits"),
        (b'{"slug": "a", "slug": "b"}', "twice"),
        ('{"slug": "a"}'.encode("utf-16"), "UTF-8"),
    ],
    ids=lambda value: repr(value[:24]),
)
def test_body_that_is_not_json_object_is_rejected(world, raw, expected):
    response = post(world.as_("admin"), "projects/", raw, "application/json")
    assert expected in assert_problem(response, 400)["detail"] + str(
        response.json().get("errors", "")
    )


@pytest.mark.parametrize(
    "kind",
    [
        "application/xml",
        "text/plain",
        "application/x-www-form-urlencoded",
        "multipart/form-data",
        "",
    ],
)
def test_unsupported_content_type_returns_415(world, kind):
    response = post(world.as_("admin"), "projects/", b"slug=a&name=b", kind)
    assert assert_problem(response, 415)["code"] == "unsupported_media_type"


@pytest.mark.parametrize(
    "kind",
    [
        "multipart/form-data; boundary=x",
        "multipart/form-data; boundary=" + "x" * 300,
        "multipart/form-data",
        "multipart/form-data; boundary=\xff",
    ],
)
def test_malformed_multipart_body_is_rejected(world, kind):
    reports = f"artifact-versions/{world.version()['id']}/evidence/"
    response = post(world.ci, reports, b"--x\r\nno", kind)
    assert_problem(response, 400, 415)
