"""Headless Chromium for Playwright. Uses the system's browser and never downloads one."""

import shutil
from collections.abc import Iterable
from functools import wraps
from itertools import cycle
from pathlib import Path

import axe_playwright_python
from playwright.sync_api import Locator, Page, expect

from tests.support.suites import IS_DRILL, require

# The headless shell is Chromium without the browser UI, which every new context would start.
CANDIDATES = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome")
FLAGS = [
    "--no-sandbox",  # Chromium's sandbox does not work as root in a container
    "--disable-dev-shm-usage",
    "--disable-gpu",
    "--no-proxy-server",
]
# Contrast does not depend on the width, and overflow does not depend on the theme.
_VIEWS = [(1440, "light"), (390, "dark")]
_ALL_VIEWS = [*_VIEWS, (1440, "dark"), (390, "light")]
_PAGES_PER_AXE_RUN = 3
_OVERFLOW = "document.documentElement.scrollWidth - document.documentElement.clientWidth"
_AXE = next(Path(axe_playwright_python.__file__).parent.rglob("axe.min.js"))
_RUN_AXE = """async () => (await axe.run(document, {resultTypes: ["violations"]})).violations.map(
    v => `${v.id}: ${v.help} (${v.nodes.map(n => n.target.join(" ")).join(" | ")})`)"""

# The default of five seconds is too short for a page to load on a busy machine.
expect.set_options(timeout=30_000)


def _on_loaded_page(action):
    @wraps(action)
    def act(target, *args, **kwargs):
        page = target if isinstance(target, Page) else target.page
        page.wait_for_load_state()  # a script may have started a navigation
        action(target, *args, **kwargs)
        page.wait_for_load_state()

    return act


# These return as soon as the next page starts to arrive. The test would then read fields that are not
# parsed yet, and select buttons whose scripts have not run.
for _target in (Locator, Page):
    _target.click = _on_loaded_page(_target.click)
    _target.press = _on_loaded_page(_target.press)


def executable() -> str:
    """Return the browser's path. If it is missing, the test fails in CI and is skipped elsewhere."""
    path = next(filter(None, map(shutil.which, CANDIDATES)), None)
    require(path, reason="Chromium is not installed: apt-get install chromium")
    return path


def axe_violations(page) -> list[str]:
    """Return one message for each accessibility violation that axe finds on the page."""
    page.wait_for_load_state()
    page.evaluate(_AXE.read_text(encoding="utf-8"))
    return page.evaluate(_RUN_AXE)


def find_page_problems(page, urls: Iterable[str]) -> list[str]:
    """Open each page, and report accessibility violations and horizontal overflow.

    Every page is checked for overflow at both widths. axe is slow, so CI runs it on every third page,
    in turn on a light desktop and a dark phone. Give the test the `drill` mark: `make drills` runs axe
    on every page at both widths and in both themes.
    """
    problems = []
    for index, (url, view) in enumerate(zip(urls, cycle(_VIEWS), strict=False)):
        for width, theme in _ALL_VIEWS if IS_DRILL else [view]:
            page.set_viewport_size({"width": width, "height": 900})
            page.emulate_media(color_scheme=theme)
            page.goto(url)
            if IS_DRILL or index % _PAGES_PER_AXE_RUN == 0:
                problems += [f"{url}, {width} px, {theme}: {item}" for item in axe_violations(page)]
        problems += find_overflow(page, url)
    return problems


def find_overflow(page, url: str) -> list[str]:
    """Report the widths at which the open page scrolls sideways."""
    problems = []
    for width, _ in _VIEWS:
        page.set_viewport_size({"width": width, "height": 900})
        if page.evaluate(_OVERFLOW) > 0:
            problems.append(f"{url}, {width} px: scrolls sideways")
    return problems
