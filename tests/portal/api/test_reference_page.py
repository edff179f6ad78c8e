import pytest

from tests.support.browser import axe_violations


@pytest.mark.browser
@pytest.mark.slow
# Contrast does not depend on the width, and overflow does not depend on the theme.
@pytest.mark.parametrize(("width", "scheme"), [(1280, "light"), (390, "dark")])
def test_reference_page_is_accessible(page, scheme, width):
    page.set_viewport_size({"width": width, "height": 800})
    page.emulate_media(color_scheme=scheme)
    page.goto("/api/v1/docs/")
    assert page.get_by_role("heading", name="change requests", exact=True).is_visible()
    assert axe_violations(page) == []
    overflow = page.evaluate("document.documentElement.scrollWidth - window.innerWidth")
    assert overflow <= 0, "the page scrolls sideways"
