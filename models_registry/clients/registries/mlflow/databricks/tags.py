"""Spell Gatehouse's tag keys for Unity Catalog, which rejects dots and hyphens in them."""

import re
from collections.abc import Mapping
from typing import Final

MAX_VALUE_LENGTH: Final = 1000
_OWN_KEY: Final = re.compile(
    r"gatehouse_(?:(?P<environment>[a-z0-9_]+?)_(?P<fact>change_request|decision|url)"
    r"|(?P<name>url|retraining_request))"
)


def encode_key(key: str) -> str:
    """Environment names have no dots or underscores, so two names never get the same key."""
    return key.replace("-", "__").replace(".", "_")


def decode_tags(tags: Mapping[str, str]) -> dict[str, str]:
    """Return the tags with Gatehouse's keys spelled as in any other registry."""
    return {_decode_key(key): value for key, value in tags.items()}


def _decode_key(key: str) -> str:
    match = _OWN_KEY.fullmatch(key)
    if match is None:
        return key
    if match["name"]:
        return f"gatehouse.{match['name']}"
    return f"gatehouse.{match['environment'].replace('__', '-')}.{match['fact']}"
