"""Find the email addresses in a pasted line. All other text on the line is a label."""

import re
from typing import Final

_WORD: Final = re.compile(
    r"[^\s<>()\[\]{}\",;:|`=?\u00ab\u00bb\u2013\u2014\u2022\u3002\u300c\u300d]+"
)
_QUOTED_NAME: Final = re.compile(r'"[^"<>]*" ?(?=<)')
_BEFORE_LINK_TARGET: Final = re.compile(r"[) ]*<(?:mailto:)?|\]\(mailto:")
_SEPARATOR: Final = re.compile(r"[,;]")
_MARKUP: Final = re.compile(r"mailto:|[<>()\[\]\"`|]")


def find_addresses(text: str) -> dict[str, str]:
    """Return the label of each address. A mistyped address is included, so that validation names it."""
    masked = _QUOTED_NAME.sub(lambda name: " " * len(name[0]), text)
    words = [word for word in _WORD.finditer(masked) if not word[0].startswith(("//", "www."))]
    matches = [word for word in words if "@" in _strip_markup(word[0])[1:]]
    if not matches:
        return {}
    domain = _strip_markup(matches[0][0]).rpartition("@")[2]
    mistyped = [word[0] for word in words if "@" not in word[0] and word[0].endswith(f".{domain}")]
    # In "old@example.com <new@example.com>", the first address is a display name.
    matches = [
        word
        for word, following in zip(matches, [*matches[1:], None], strict=True)
        if not (following and _BEFORE_LINK_TARGET.fullmatch(text, word.end(), following.start()))
    ]
    labels: dict[str, str] = {}
    start = 0
    for word, following in zip(matches, [*matches[1:], None], strict=True):
        end = len(text)
        if following:
            separator = _SEPARATOR.search(masked, word.end(), following.start())
            end = separator.start() if separator else word.end()
        label = _MARKUP.sub(" ", f"{text[start : word.start()]} {text[word.end() : end]}")
        labels.setdefault(_strip_markup(word[0]), " ".join(label.split()).strip(" ,;:-"))
        start = end
    return labels | dict.fromkeys(mistyped, "")


def _strip_markup(word: str) -> str:
    word = word.lstrip("-+*~'.").rstrip("-*~'.!").replace("\\_", "_").lower()
    return word.strip("_") if word.endswith("_") else word
