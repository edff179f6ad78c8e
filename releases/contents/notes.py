"""Read release notes, which are Markdown that anyone who can create a release has written."""

import re
from functools import cache
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from django.utils.html import linebreaks, urlize
from django.utils.safestring import SafeString, mark_safe

if TYPE_CHECKING:
    from markdown_it import MarkdownIt
    from markdown_it.token import Token

_SAFE_URL: Final = re.compile(r"(?:https?://|mailto:)", re.IGNORECASE)
_URL: Final = re.compile(r"(?: by @\S{1,100})?(?: in)? ?\(?https?://\S*")
"""With the credit that GitHub adds to each line of generated notes."""
_VERSION: Final = re.compile(r"(?:\A|(?i:version|release) )\[?v?(\d{1,9}\.\d[\w.+-]*)")
_BOILERPLATE: Final = re.compile(r"Full Changelog|Released:? (?:on )?\d|\Z")
MAX_HTML_LENGTH: Final = 300_000
"""Link references and tables can multiply the size of the notes, which are then shown as text."""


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
    if len(html) > MAX_HTML_LENGTH:
        html = linebreaks(notes, autoescape=True)
    return mark_safe(html)  # noqa: S308 -- sanitized


def list_entries(notes: str, version: str) -> list[str]:
    """Return the plain text of each paragraph and list item, without URLs.

    Of a whole changelog, only the section of this version counts, or else the first one.
    """
    sections: dict[str, list[str]] = {}
    heading = ""
    for before, token in pairwise(_get_parser().parse(notes.removeprefix("\ufeff"))):
        if before.type == "heading_open" and (match := _VERSION.search(token.content)):
            heading = match[1]
        elif before.type == "paragraph_open" and not token.content.startswith(("<", "![", "[![")):
            parts = (" " if "break" in part.type else part.content for part in token.children or ())
            text = _URL.sub("", " ".join("".join(parts).split())).strip()
            if not _BOILERPLATE.match(text):
                sections.setdefault(heading, []).append(text)
    return sections.get(version.removeprefix("v")) or next(iter(sections.values()), [])


def _link_urls(tokens: "list[Token]") -> None:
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
