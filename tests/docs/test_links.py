"""Relative links in the repository's Markdown files lead to existing files."""

import re

from devkit.docs.pages import DOCS_DIR

RELATIVE_LINK = re.compile(r"\]\(([^):#/][^):#]*)(?:#[^)]*)?\)")


def test_relative_links_resolve():
    checkout = DOCS_DIR.parent
    pages = [*DOCS_DIR.rglob("*.md"), *checkout.glob("*.md"), *checkout.glob("docker/*/README.md")]
    links = [(page, target) for page in pages for target in RELATIVE_LINK.findall(page.read_text())]
    assert len(links) > 200
    assert [(page, target) for page, target in links if not (page.parent / target).exists()] == []
