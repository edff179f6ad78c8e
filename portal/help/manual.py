"""Render the manual's Markdown files as pages, and build its navigation and search."""

import posixpath
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache
from html import unescape
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Final
from urllib.parse import urlsplit

from django.http import QueryDict
from django.urls import reverse
from django.utils.html import strip_tags
from django.utils.safestring import SafeString, mark_safe

if TYPE_CHECKING:
    from markdown_it.token import Token

MANUAL_DIR: Final = Path(__file__).with_name("manual")
INDEX: Final = "README"
MAX_RESULTS: Final = 30
_EXCERPT_LENGTH: Final = 240
_MAX_MATCH_OFFSET: Final = 120
"""If the first match is further into a section than this, the excerpt starts at the match."""
_GLOSSARY: Final = "reference/glossary"
_COMMENT_LINE: Final = re.compile(r"^<!--.*-->$", re.MULTILINE)
_INDEX_ROW: Final = re.compile(r"^\| \[[^]]+\]\(([^)#]+)\.md\)", re.MULTILINE)
_TABLE: Final = (
    '<div class="gh-scroll" tabindex="0" role="region" aria-label="Table {}"><table class="table">'
)


@dataclass(frozen=True)
class ManualSection:
    """A heading and its plain text, up to the next heading. The unit of search."""

    page: str
    page_title: str
    title: str
    anchor: str
    text: str

    @property
    def url(self) -> str:
        return f"{page_url(self.page)}#{self.anchor}"

    @property
    def excerpt(self) -> str:
        """The start of the text, cut at a word boundary."""
        if len(self.text) <= _EXCERPT_LENGTH:
            return self.text
        return f"{self.text[:_EXCERPT_LENGTH].rsplit(' ', 1)[0]} …"


@dataclass(frozen=True)
class ManualPage:
    """A rendered Markdown file. Its name is its path in the manual, without ``.md``."""

    name: str
    title: str
    html: SafeString
    sections: Sequence[ManualSection]

    @property
    def url(self) -> str:
        return page_url(self.name)


def page_url(topic: str, query: QueryDict | None = None) -> str:
    """Return the URL of a page, or of a section that is given as ``page#anchor``."""
    name, _, anchor = topic.partition("#")
    route, args = ("portal:help", []) if name == INDEX else ("portal:help-page", [name])
    return reverse(route, args=args, query=query, fragment=anchor or None)


@cache
def load_pages() -> dict[str, ManualPage]:
    return {page.name: page for page in map(_render_page, sorted(MANUAL_DIR.rglob("*.md")))}


@cache
def list_images() -> dict[str, Path]:
    """Return the manual's images by file name, without ``.png``."""
    return {file.stem: file for file in (MANUAL_DIR / "images").glob("*.png")}


@cache
def load_navigation() -> dict[str, list[ManualPage]]:
    """Return the pages that the index lists in its tables, grouped by the index's headings."""
    pages = load_pages()
    navigation = {}
    for chapter in (MANUAL_DIR / f"{INDEX}.md").read_text(encoding="utf-8").split("\n## ")[1:]:
        title = chapter.partition("\n")[0]
        navigation[title] = [pages[name] for name in _INDEX_ROW.findall(chapter)]
    return navigation


def search(query: str) -> list[ManualSection]:
    """Return the sections that contain all words.

    Title matches rank first, then the glossary. Architecture decision records rank last.
    """
    words = query.casefold().split()
    if not words:
        return []
    matches = []
    for page in load_pages().values():
        for section in page.sections:
            title = f"{section.page_title} {section.title}".casefold()
            if all(word in title or word in section.text.casefold() for word in words):
                missing = sum(word not in title for word in words)
                is_adr = page.name.startswith("adr/")
                rank = (missing, page.name != _GLOSSARY, is_adr, len(section.text))
                matches.append((rank, section))
    matches.sort(key=lambda match: match[0])
    return [_skip_to_match(section, words) for _, section in matches[:MAX_RESULTS]]


def _skip_to_match(section: ManualSection, words: Sequence[str]) -> ManualSection:
    text = section.text.casefold()
    offset = min((text.index(word) for word in words if word in text), default=0)
    if offset <= _MAX_MATCH_OFFSET:
        return section
    return replace(section, text=f"… {section.text[offset:]}")


def _render_page(file: Path) -> ManualPage:
    from markdown_it import MarkdownIt  # noqa: PLC0415 -- slow to import

    name = file.relative_to(MANUAL_DIR).with_suffix("").as_posix()
    markdown = MarkdownIt("commonmark", {"html": False}).enable("table")
    tokens = markdown.parse(_COMMENT_LINE.sub("", file.read_text(encoding="utf-8")))
    parts = list(_split_at_headings(tokens))
    title = parts[0][0]
    sections = []
    for heading, anchor, body in parts:
        text = unescape(strip_tags(markdown.renderer.render(body, markdown.options, {})))
        sections.append(ManualSection(name, title, heading, anchor, " ".join(text.split())))
    for token in tokens:
        _rewrite_links(token.children or (), name)
    # The first three tokens are the title, which the template shows.
    html = markdown.renderer.render(tokens[3:], markdown.options, {})
    html = html.replace("</table>", "</table></div>")
    number = count(1)
    html = re.sub("<table>", lambda _: _TABLE.format(next(number)), html)
    html = html.replace("<th></th>", "<td></td>")  # screen readers need text in a header cell
    html = html.replace("<pre>", '<pre tabindex="0">')
    return ManualPage(name, title, mark_safe(html), sections)  # noqa: S308 -- raw HTML is escaped


def _split_at_headings(tokens: "Sequence[Token]") -> "Iterator[tuple[str, str, Sequence[Token]]]":
    """Give each heading an ``id``, and yield its text, its anchor and the tokens below it."""
    starts = [index for index, token in enumerate(tokens) if token.type == "heading_open"]
    for start, end in zip(starts, [*starts[1:], len(tokens)], strict=True):
        heading = "".join(
            child.content
            for child in tokens[start + 1].children or ()
            if not child.type.endswith(("_open", "_close"))
        )
        # The same anchors as GitHub and GitLab, so that links work there too.
        anchor = re.sub(r"[^\w\- ]", "", heading.lower()).strip().replace(" ", "-")
        tokens[start].attrSet("id", anchor)
        yield heading, anchor, tokens[start + 3 : end]


def _rewrite_links(tokens: "Sequence[Token]", page: str) -> None:
    """Point links and images at ``/help/``. Links to files outside the manual become plain text."""
    url = None
    for token in tokens:
        if token.type == "image":
            name = Path(str(token.attrGet("src"))).stem
            token.attrSet("src", reverse("portal:help-image", args=[name]))
        if token.type == "link_open":
            url = _resolve_link(str(token.attrGet("href")), page)
            token.attrSet("href", url or "")
        if token.type.startswith("link_") and url is None:
            token.type, token.tag, token.attrs = "text", "", {}


def _resolve_link(href: str, page: str) -> str | None:
    target = urlsplit(href)
    if target.scheme or target.path.startswith("/") or not target.path:
        return href
    path = posixpath.normpath(posixpath.join(posixpath.dirname(page), target.path))
    if path.startswith("..") or not path.endswith(".md") or not (MANUAL_DIR / path).is_file():
        return None
    return page_url(path.removesuffix(".md")) + (f"#{target.fragment}" if target.fragment else "")
