"""The tabs of the change request page, and the tab that each of its anchors is on."""

from dataclasses import dataclass
from typing import Final

OVERVIEW: Final = "overview"
TAB_NAMES: Final = (OVERVIEW, "changes", "evidence", "activity")

_ANCHOR_PREFIXES: Final = {
    "changes": (
        "cr-manifests", "manifests-title", "cr-commits", "commits-title", "comparison-title",
    ),
    "evidence": ("cr-flaws", "flaws-title", "authors-title", "statement-title", "checklist-title"),
    "activity": ("cr-timeline", "timeline-title"),
}  # fmt: skip
"""All other anchors are on the overview."""


@dataclass(frozen=True)
class PageTabs:
    """The tabs of the page at ``page_url``, which may have a query string."""

    page_url: str
    current: str = OVERVIEW

    @property
    def urls(self) -> dict[str, str]:
        """The URL of each tab by name."""
        prefix = f"{self.page_url}{'&' if '?' in self.page_url else '?'}tab="
        return {name: self.page_url if name == OVERVIEW else prefix + name for name in TAB_NAMES}

    @property
    def links(self) -> list[dict[str, object]]:
        """The context of ``components/tabs.html``."""
        return [
            {
                "label": name.capitalize(),
                "url": url,
                "is_current": name == self.current,
                "count": None,
            }
            for name, url in self.urls.items()
        ]

    @property
    def anchor_urls(self) -> dict[str, str]:
        """The URL of the tab for each anchor prefix that is not on the overview."""
        urls = self.urls
        return {prefix: urls[tab] for tab, group in _ANCHOR_PREFIXES.items() for prefix in group}

    def resolve(self, url: str) -> str:
        """Return the URL, with its tab's URL in front if it is an anchor on another tab."""
        if not url.startswith("#"):
            return url
        tabs = (tab for tab, prefixes in _ANCHOR_PREFIXES.items() if url.startswith(prefixes, 1))
        tab = next(tabs, OVERVIEW)
        return url if tab == self.current else self.urls[tab] + url
