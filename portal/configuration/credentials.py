"""Keep credentials out of configuration files, plans and error messages."""

import re
from collections.abc import Iterator
from typing import Any, Final

from catalog.secrets.exposed.masking import exposed_names
from common.secret_names import KNOWN_TOKEN_FORMATS

REDACTED: Final = "<redacted>"

_URL: Final = re.compile(r"(https?://)([^/?#]*)([^?#]*)(.*)", re.IGNORECASE | re.DOTALL)
_SECRET_NAME: Final = re.compile(
    r"token|secret|passw|credential|signature|authorization|api_?key"
    r"|(?:^|[_-])(?:key|sig|auth|code|pwd)$",
    re.IGNORECASE,
)
_PARAMETER: Final = re.compile(r"(?<=[?&#;])([^=&#;?]*)=([^&#;]+)")
_RANDOM_WORD: Final = re.compile(r"[0-9a-f]{8}-[0-9a-f-]{27}|[a-z0-9]{20}", re.IGNORECASE)


def is_secret_name(name: str) -> bool:
    """Return whether a key or URL parameter of this name usually holds a credential."""
    return bool(_SECRET_NAME.search(name))


def contains_credential(text: str) -> bool:
    """Return whether the text has a known token format, or is a URL with a password or token."""
    if KNOWN_TOKEN_FORMATS.search(text):
        return True
    url = _URL.fullmatch(text.strip())
    if url is None:
        return False
    user, at, _ = url[2].rpartition("@")
    return bool(at and user != REDACTED) or any(
        is_secret_name(name) and value != REDACTED for name, value in _PARAMETER.findall(url[4])
    )


def redact(value: Any) -> Any:
    """Return a JSON value without the parts of its strings that could be credentials.

    This hides more than ``contains_credential`` rejects: a random part of a URL may be an ID or a key.
    """
    if isinstance(value, dict):
        return {key: redact(child) for key, child in value.items()}
    if isinstance(value, list):
        return [redact(child) for child in value]
    if not isinstance(value, str):
        return value
    if url := _URL.fullmatch(value.strip()):
        _, at, host = url[2].rpartition("@")
        path = "/".join(REDACTED if _looks_random(part) else part for part in url[3].split("/"))
        query = _PARAMETER.sub(_redact_parameter, url[4])
        value = f"{url[1]}{REDACTED + at if at else ''}{host}{path}{query}"
    return REDACTED if KNOWN_TOKEN_FORMATS.search(value) or value in exposed_names else value


def restore(wanted: Any, stored: Any) -> Any:
    """Replace each redacted string with the one stored string that it stands for, if there is one."""
    if wanted == redact(stored):
        return stored
    if isinstance(wanted, dict):
        return {key: restore(child, stored) for key, child in wanted.items()}
    if isinstance(wanted, list):
        return [restore(child, stored) for child in wanted]
    matches = {text for text in _strings(stored) if redact(text) == wanted}
    return matches.pop() if len(matches) == 1 else wanted


def is_redacted(value: Any) -> bool:
    """Return whether any string in a JSON value contains the placeholder."""
    return any(REDACTED in text for text in _strings(value))


def _strings(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for child in value.values() if isinstance(value, dict) else value:
            yield from _strings(child)


def _looks_random(text: str) -> bool:
    return bool(
        KNOWN_TOKEN_FORMATS.search(text) or (_RANDOM_WORD.search(text) and re.search(r"\d", text))
    )


def _redact_parameter(match: re.Match[str]) -> str:
    is_secret = is_secret_name(match[1]) or _looks_random(match[2])
    return f"{match[1]}={REDACTED}" if is_secret else match[0]
