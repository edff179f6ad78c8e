"""The reference tables in docs/ match the code."""

import pytest

from devkit.docs.pages import DOCS_DIR, GENERATED_BLOCK_PATTERN, RENDERERS, find_outdated_pages
from devkit.docs.settings import read_defaults


def test_generated_blocks_are_current():
    assert list(find_outdated_pages(DOCS_DIR)) == [], "Run: python -m devkit.docs"


def test_every_renderer_is_used_once():
    used = [
        name
        for page in DOCS_DIR.rglob("*.md")
        for name in GENERATED_BLOCK_PATTERN.findall(page.read_text())
    ]
    assert sorted(used) == sorted(RENDERERS)


def test_stale_block_is_replaced_and_surrounding_text_is_kept(tmp_path):
    page = tmp_path / "page.md"
    page.write_text("Before\n<!-- generated: roles -->\nstale\n<!-- end generated -->\nAfter\n")
    text = find_outdated_pages(tmp_path)[page]
    assert text.startswith("Before\n")
    assert text.endswith("\nAfter\n")
    assert "stale" not in text
    assert "`release-manager`" in text


@pytest.mark.parametrize(
    ("name", "default"),
    [
        ("SECRET_KEY", "**required**"),
        ("ALLOWED_HOSTS", "**required**"),
        ("OUTGOING_ALLOWED_HOSTS", ""),
        ("TRUSTED_PROXIES", "`0`"),
        ("EVIDENCE_MAX_BYTES", "`33554432`"),
        ("EVIDENCE_ROOT", "`.gatehouse/evidence`"),
        ("CACHE_URL", "same as `REDIS_URL`"),
    ],
)
def test_setting_default_is_read_from_the_source(name, default):
    assert read_defaults()[name] == default
