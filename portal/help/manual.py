"""Read the manual: each file is a page, each of its headings a section that can be found and led to."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache
from html import unescape
from itertools import count
from pathlib import Path, PurePosixPath
from typing import Final
from urllib.parse import urlsplit

from django.urls import reverse
from django.utils.html import strip_tags
from django.utils.safestring import SafeString, mark_safe
from markdown_it import MarkdownIt
from markdown_it.token import Token

ROOT: Final = Path(__file__).with_name("manual")
FIRST: Final = "README"
"""The page that lists the others."""
MOST_FOUND: Final = 30
_EXCERPT: Final = 240
_NEAR: Final = 120
"""Characters before the first word that was looked for; one further away begins the excerpt."""
_GLOSSARY: Final = "glossary"
_TABLE: Final = (
    '<div class="gh-scroll" tabindex="0" role="region" aria-label="Table {}"><table class="table">'
)


@dataclass(frozen=True)
class Section:
    """A heading and what stands below it, up to the next one."""

    page: str
    page_title: str
    title: str
    anchor: str
    text: str

    @property
    def url(self) -> str:
        """Where it stands."""
        return f"{address_of(self.page)}#{self.anchor}"

    @property
    def excerpt(self) -> str:
        """Its first words."""
        return (
            self.text
            if len(self.text) <= _EXCERPT
            else f"{self.text[:_EXCERPT].rsplit(' ', 1)[0]} …"
        )


@dataclass(frozen=True)
class ManualPage:
    """One file."""

    name: str
    title: str
    html: SafeString
    sections: Sequence[Section]


def address_of(page: str) -> str:
    """Return where the page of that name is shown."""
    return reverse("portal:help") if page == FIRST else reverse("portal:help-page", args=[page])


@cache
def pages() -> dict[str, ManualPage]:
    """Return every page by its name, the file's path without its ending."""
    files = sorted(ROOT.rglob("*.md"))
    return {page.name: page for page in map(_read, files)}


def search(words: str) -> list[Section]:
    """Return the sections that have all the words: those with them in the title, then what they mean.

    Each begins where it comes to the first of the words.
    """
    wanted = words.casefold().split()
    if not wanted:
        return []
    found = []
    for page in pages().values():
        for section in page.sections:
            title = f"{section.page_title} {section.title}".casefold()
            if all(word in title or word in section.text.casefold() for word in wanted):
                missing = sum(word not in title for word in wanted)
                rank = (missing, page.name != _GLOSSARY, page.name.startswith("adr/"))
                found.append((*rank, len(section.text), section))
    found.sort(key=lambda each: each[:4])
    return [_from(section, wanted) for *_, section in found[:MOST_FOUND]]


def _from(section: Section, words: Sequence[str]) -> Section:
    text = section.text.casefold()
    place = min((text.index(word) for word in words if word in text), default=0)
    return replace(section, text=f"… {section.text[place:]}") if place > _NEAR else section


def _read(file: Path) -> ManualPage:
    name = file.relative_to(ROOT).with_suffix("").as_posix()
    markdown = MarkdownIt("commonmark", {"html": False}).enable("table")
    tokens = markdown.parse(file.read_text(encoding="utf-8"))
    parts = list(_parts(tokens))
    title = parts[0][0]
    sections = []
    for heading, anchor, body in parts:
        text = unescape(strip_tags(markdown.renderer.render(body, markdown.options, {})))
        sections.append(Section(name, title, heading, anchor, " ".join(text.split())))
    for token in tokens:
        _lead_within(token.children or (), name)
    html = markdown.renderer.render(
        tokens[3:], markdown.options, {}
    )  # the portal's page has the title
    html = html.replace("</table>", "</table></div>")
    number = count(1)
    html = re.sub("<table>", lambda _: _TABLE.format(next(number)), html)
    html = html.replace("<th></th>", "<td></td>")  # an empty header tells a screen reader nothing
    html = html.replace("<pre>", '<pre tabindex="0">')
    return ManualPage(name, title, mark_safe(html), sections)  # noqa: S308 -- our own, and HTML in it is text


def _parts(tokens: Sequence[Token]) -> Iterator[tuple[str, str, Sequence[Token]]]:
    """Yield each heading with its anchor and what follows it; each heading gets its anchor."""
    starts = [place for place, token in enumerate(tokens) if token.type == "heading_open"]
    for start, end in zip(starts, [*starts[1:], len(tokens)], strict=True):
        heading = "".join(
            each.content
            for each in tokens[start + 1].children or ()
            if not each.type.endswith(("_open", "_close"))
        )
        anchor = anchor_of(heading)
        tokens[start].attrSet("id", anchor)
        yield heading, anchor, tokens[start + 3 : end]


def anchor_of(heading: str) -> str:
    """Return the name that a heading has in addresses, as GitHub and GitLab form it."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).strip().replace(" ", "-")


def _lead_within(tokens: Sequence[Token], page: str) -> None:
    """Let links to other pages lead to them here; what is not shipped loses its link and keeps its words."""
    leads = True
    for token in tokens:
        if token.type == "link_open":
            leads = _redirect(token, page)
        if token.type.startswith("link_") and not leads:
            token.type, token.tag, token.attrs = "text", "", {}


def _redirect(link: Token, page: str) -> bool:
    target = urlsplit(str(link.attrGet("href")))
    if target.scheme or target.path.startswith("/") or not target.path:
        return True
    there = _normal(PurePosixPath(page).parent / target.path)
    if there.parts[0] == ".." or there.suffix != ".md" or not (ROOT / there).is_file():
        return False
    link.attrSet(
        "href",
        address_of(there.with_suffix("").as_posix())
        + (f"#{target.fragment}" if target.fragment else ""),
    )
    return True


def _normal(path: PurePosixPath) -> PurePosixPath:
    parts: list[str] = []
    for part in path.parts:
        if part == ".." and parts and parts[-1] != "..":
            parts.pop()
        elif part != ".":
            parts.append(part)
    return PurePosixPath(*parts)
