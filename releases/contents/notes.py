"""Read release notes, which are Markdown that anyone who can create a release has written."""

import re
from functools import cache
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from django.utils.html import urlize
from django.utils.safestring import SafeString, mark_safe

if TYPE_CHECKING:
    from markdown_it import MarkdownIt
    from markdown_it.token import Token

_SAFE_URL: Final = re.compile(r"(?:https?://|mailto:)", re.IGNORECASE)
_GITHUB_CREDIT: Final = re.compile(r" by @\S{1,100} in https://\S{1,500}\Z")


def render_notes(notes: str) -> SafeString:
    """Return HTML without raw HTML, images, styles, or links other than to the web and to email."""
    markdown = _get_parser()
    tokens = markdown.parse(notes.removeprefix("\ufeff"))
    for token in tokens:
        token.attrs.pop("style", None)
        if token.type.startswith("heading"):  # they must not look like the page's own
            token.tag = "p"
            token.attrs = {"class": "gh-notes-heading"} if token.nesting == 1 else {}
        _link_urls(token.children or [])
    html: str = markdown.renderer.render(tokens, markdown.options, {})
    return mark_safe(html)  # noqa: S308 -- sanitized


def list_entries(notes: str) -> list[str]:
    """Return the plain text of each paragraph and list item."""
    entries = []
    for before, token in pairwise(_get_parser().parse(notes.removeprefix("\ufeff"))):
        if before.type == "paragraph_open" and not token.content.startswith(("<", "![", "[![")):
            parts = (" " if "break" in part.type else part.content for part in token.children or ())
            entries.append(_GITHUB_CREDIT.sub("", " ".join("".join(parts).split())))
    return [entry for entry in entries if entry and not entry.startswith("Full Changelog:")]


def _link_urls(tokens: list["Token"]) -> None:
    is_in_link = False
    for token in tokens:
        if token.type in {"link_open", "link_close"}:
            is_in_link = token.type == "link_open"
            token.attrs |= {"rel": "nofollow noreferrer"} if is_in_link else {}
        elif token.type == "text" and not is_in_link and "://" in token.content:
            token.type = "html_inline"
            token.content = urlize(token.content, nofollow=True, autoescape=True)


@cache
def _get_parser() -> "MarkdownIt":
    from markdown_it import MarkdownIt  # noqa: PLC0415 -- slow to import

    class NotesParser(MarkdownIt):
        def validateLink(self, url: str) -> bool:  # noqa: N802 -- overrides a method
            return bool(_SAFE_URL.match(url))

    parser = NotesParser("commonmark", {"html": False, "breaks": True})
    return parser.enable(["table", "strikethrough"]).disable("image")
