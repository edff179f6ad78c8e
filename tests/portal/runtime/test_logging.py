"""Secrets are removed from all log output."""

import logging
from io import StringIO

import pytest
import structlog

from portal.runtime.logging import REDACTED_PLACEHOLDER, remove_secrets

TOKEN = f"gh_{'a' * 43}"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"token {TOKEN} was used", "token [removed] was used"),
        ("Authorization: Bearer abc.def", "Authorization: [removed]"),
        ("redis://:sesame@valkey:6379/0", "redis[removed]valkey:6379/0"),
        ("postgresql://app:sesame@db/gatehouse", "postgresql[removed]db/gatehouse"),
        ("signed with whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "signed with [removed]"),
        ("PRIVATE+KEY+host/gatehouse+1a2b3c4d+AVseed", "[removed]"),
        ("GET /x/?a=1&password=sesame&b=2", "GET /x/?a=1[removed]&b=2"),
        ("GET /x/?Token=sesame", "GET /x/[removed]"),
        ("GET /tokens/?after=3 https://host/path", "GET /tokens/?after=3 https://host/path"),
    ],
)
def test_secret_patterns_are_removed_from_text(text, expected):
    assert remove_secrets(None, "info", {"event": text}) == {"event": expected}


@pytest.mark.parametrize(
    "name", ["password", "new_password", "webhook_secret", "Authorization", "cookie", "api_key"]
)
def test_fields_with_secret_names_are_removed(name):
    assert remove_secrets(None, "info", {name: "sesame", "user": 1}) == {
        name: REDACTED_PLACEHOLDER,
        "user": 1,
    }


def fail():
    raise ValueError(f"postgresql://app:sesame@db refused {TOKEN}")


def test_secrets_are_removed_from_exceptions(monkeypatch):
    handlers = (
        handler
        for handler in logging.getLogger().handlers
        if isinstance(handler.formatter, structlog.stdlib.ProcessorFormatter)
    )
    stream = StringIO()
    monkeypatch.setattr(next(handlers), "stream", stream)
    try:
        fail()
    except ValueError:
        structlog.get_logger("tests").exception("it_failed")
        logging.getLogger("tests").exception("%s failed", TOKEN)
    text = stream.getvalue()
    assert "it_failed" in text
    assert "[removed] failed" in text
    assert "sesame" not in text
    assert TOKEN not in text
