"""Tell a secret's name from a token that was entered in its place."""

import re
from typing import Final

TOKEN_AS_NAME_MESSAGE: Final = (
    "This looks like a token, not like the name of a secret. Store the token in a secret or a "  # noqa: S105 -- a message
    "mounted file, and enter its name, such as github-token."
)
KNOWN_TOKEN_FORMATS: Final = re.compile(
    r"-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----"
    r"|(?<![\w-])(?:gh_[\w-]{43}|eyJ[\w-]{10,}\.eyJ|whsec_[\w+/]{16}"
    r"|gh[pousr]_\w{30}|github_pat_\w{30}|glpat-[\w-]{20}|xox[abp]-\d{6}|AKIA[A-Z0-9]{16})"
)

_MAX_EXAMINED_LENGTH: Final = 500
_TOKEN_SHAPES: Final = re.compile(
    r"^(?:gh[pousr]_[^\W_]{16}|gl(?:dt|ptt|rt)-[\w-]{20}|dckr_[op]at_[\w-]{20}|ASIA[A-Z0-9]{16}"
    r"|hf_[A-Za-z]{30})"
    r"|(?i:^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$|[0-9a-f]{20})"
    r"|[a-z0-9]{32}|[A-Z0-9]{32}"
)
_RUN: Final = re.compile(r"[A-Za-z0-9]+")
_WORD: Final = re.compile(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])|[0-9]+")
_READABLE_WORD: Final = re.compile(r".[aeiouy]|[aeiouy].", re.IGNORECASE)
_MIN_RANDOM_LENGTH: Final = 16
_MIN_SWITCHES: Final = 7
_MIN_UNREADABLE_WORDS: Final = 5
_MAX_CHARACTERS_PER_SWITCH: Final = 5


def looks_like_token(text: str) -> bool:
    """Return whether the text has a known token format or a long random part.

    Commit IDs and digests match too, so use this only where a secret's name is expected.
    """
    text = text.strip()[:_MAX_EXAMINED_LENGTH]
    if KNOWN_TOKEN_FORMATS.search(text) or _TOKEN_SHAPES.search(text):
        return True
    # Punctuation divides a Base64 token into short runs.
    is_mixed_case = text not in {text.lower(), text.upper()}
    return any(map(_is_random, _RUN.findall(text))) or (is_mixed_case and _is_random(text))


def _is_random(text: str) -> bool:
    """Random text switches between digits, lower case and upper case more often than words do."""
    words = _WORD.findall(text)
    switches = len(words) - len(_RUN.findall(text))
    return (
        len(text) >= _MIN_RANDOM_LENGTH
        and switches >= max(_MIN_SWITCHES, len(text) / _MAX_CHARACTERS_PER_SWITCH)
        and sum(not _READABLE_WORD.search(word) for word in words) >= _MIN_UNREADABLE_WORDS
    )


def mask_name(name: str) -> str:
    """Return a name for display. Of a token, only enough remains to find it at its issuer."""
    return f"masked:{name[-4:]}" if looks_like_token(name) else name


def is_secret_field(key: object) -> bool:
    """Return whether a setting with this key takes a secret's name."""
    return key in {"secret", "credentials"} or str(key).endswith("_secret")
