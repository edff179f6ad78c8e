"""The task pages stay short enough for a team to read. Details belong in the reference."""

from devkit.docs.pages import DOCS_DIR


def test_guides_and_integrations_stay_within_their_limits():
    pages = [*DOCS_DIR.glob("guides/*.md"), *DOCS_DIR.glob("integrations/*.md")]
    assert 0 < len(pages) <= 40
    assert sum(len(page.read_text().split()) for page in pages) <= 40_000
