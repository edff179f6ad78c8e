from datetime import datetime, timedelta
from itertools import product

import pytest
from playwright.sync_api import expect

from catalog.zones import find_zone
from tests.frontend.gallery import PAGES, THEMES, WIDTHS
from tests.support.browser import axe_violations
from tests.support.suites import cover, sample


@pytest.mark.parametrize(
    ("name", "width", "theme"),
    sample(
        product(PAGES, WIDTHS, THEMES),
        # Contrast does not depend on the width, and overflow does not depend on the theme.
        in_ci=[(name, *view) for name in PAGES for view in cover(WIDTHS, THEMES)],
    ),
)
def test_page_has_no_accessibility_overflow_or_csp_errors(browser, gallery_url, name, width, theme):
    context = browser.new_context(viewport={"width": width, "height": 900}, color_scheme=theme)
    page = context.new_page()
    console_errors = []
    page.on(
        "console",
        lambda message: console_errors.append(message.text) if message.type == "error" else None,
    )
    page.on("pageerror", lambda error: console_errors.append(str(error)))
    page.goto(f"{gallery_url}/{name}/")
    page.evaluate("document.querySelectorAll('details').forEach((box) => { box.open = true; })")
    violations = axe_violations(page)
    overflow = page.evaluate(
        "document.documentElement.scrollWidth - document.documentElement.clientWidth"
    )
    context.close()
    assert violations == []
    assert overflow <= 0, "the page scrolls sideways"
    assert console_errors == []


def test_theme_cycles_through_auto_light_and_dark_and_persists(page, gallery_url):
    page.emulate_media(color_scheme="dark")
    page.goto(f"{gallery_url}/inbox/")
    root = page.locator("html")
    assert root.get_attribute("data-bs-theme") == "dark"
    page.click("[data-theme-switch]")
    assert root.get_attribute("data-bs-theme") == "light"
    page.reload()
    assert root.get_attribute("data-bs-theme") == "light"
    page.click("[data-theme-switch]")
    assert root.get_attribute("data-bs-theme") == "dark"
    page.click("[data-theme-switch]")
    assert root.get_attribute("data-theme-choice") == "auto"


def test_theme_switch_is_hidden_and_times_show_their_zone_without_javascript(browser, gallery_url):
    context = browser.new_context(java_script_enabled=False, color_scheme="dark")
    page = context.new_page()
    page.goto(f"{gallery_url}/inbox/")
    assert page.locator("time").first.inner_text().endswith("UTC")
    page.screenshot()
    assert page.locator(".gh-theme").is_hidden()
    context.close()


def test_browser_stores_its_time_zone_in_a_cookie(browser, gallery_url):
    context = browser.new_context(timezone_id="Asia/Kolkata")
    context.new_page().goto(f"{gallery_url}/project/")
    [cookie] = [item for item in context.cookies() if item["name"] == "time_zone"]
    assert find_zone(cookie["value"]).utcoffset(datetime(2026, 1, 1)) == timedelta(hours=5.5)  # noqa: DTZ001
    context.close()


def test_copy_button_copies_the_full_digest(browser, gallery_url):
    context = browser.new_context(permissions=["clipboard-read", "clipboard-write"])
    page = context.new_page()
    page.goto(f"{gallery_url}/project/")
    page.locator("[data-copy]").first.click()
    assert page.evaluate("navigator.clipboard.readText()").startswith("sha256:9f86d081884c7d65")
    expect(page.locator("#gh-announcer")).to_have_text("Copied")
    context.close()


@pytest.mark.no_rerun
def test_double_click_submits_a_form_once(page, gallery_url):
    posted = []
    page.route(
        "**/approve/",
        lambda route: (posted.append(route.request.post_data), route.fulfill(status=204)),
    )
    page.goto(f"{gallery_url}/change_request/")
    with page.expect_response("**/approve/"):
        page.evaluate("""() => {
          const approve = document.querySelector("#decision .btn-success");
          approve.click();
          approve.click();
        }""")
    expect(page.locator("#decision .btn-success")).to_be_disabled()
    # A second submission would arrive before a later request has completed.
    page.evaluate("fetch(location.href).then(response => response.status)")
    assert len(posted) == 1
    assert "statement_digest=sha256" in posted[0]


def test_reject_button_posts_the_form_to_the_reject_url(page, gallery_url):
    page.route("**/reject/", lambda route: route.fulfill(status=204))
    page.goto(f"{gallery_url}/change_request/")
    page.fill("#decision textarea", "The retry budget is wrong.")
    with page.expect_request("**/reject/") as posted:
        page.click("#decision .btn-outline-danger")
    assert "comment=The+retry+budget+is+wrong." in posted.value.post_data


def test_mobile_decision_bar_hides_after_scrolling_to_the_review_panel(page, gallery_url):
    page.set_viewport_size({"width": 390, "height": 800})
    page.goto(f"{gallery_url}/change_request/")
    bar = page.locator(".gh-decision-bar")
    assert bar.is_visible()
    bar.get_by_role("link", name="Review").click()
    page.wait_for_selector(".gh-decision-bar[data-out]", state="attached")
    assert bar.is_hidden()


def test_escape_closes_a_confirmation_dialog(page, gallery_url):
    page.goto(f"{gallery_url}/change_request/")
    page.click("[data-dialog=withdraw]")
    assert page.get_by_role("dialog", name="Withdraw CR-12?").is_visible()
    page.keyboard.press("Escape")
    assert page.locator("#withdraw").is_hidden()


def test_table_filter_hides_rows_that_do_not_match(page, gallery_url):
    page.goto(f"{gallery_url}/project/")
    page.get_by_label("Filter releases").fill("marta 4.12")
    assert page.locator("#releases tbody tr:visible").count() == 1
    expect(page.locator("#gh-announcer")).to_have_text("1 matching")


def test_table_rows_become_labeled_cards_on_mobile(browser, gallery_url):
    context = browser.new_context(viewport={"width": 390, "height": 900})
    page = context.new_page()
    page.goto(f"{gallery_url}/project/")
    table = page.locator("#releases")
    row = table.locator("tbody tr").first
    cells = row.locator("td, th").all()
    tops = [cell.bounding_box()["y"] for cell in cells]
    label = cells[1].evaluate("cell => getComputedStyle(cell, '::before').content")
    overflow = table.evaluate("it => it.parentElement.scrollWidth - it.parentElement.clientWidth")
    roles = [cell.get_attribute("role") for cell in cells]
    context.close()
    assert tops == sorted(set(tops))
    assert label == '"Content"'
    assert overflow == 0
    assert set(roles) <= {"cell", "rowheader"}


def test_invalid_form_focuses_the_error_summary(page, gallery_url):
    page.goto(f"{gallery_url}/parts/")
    assert page.evaluate("document.activeElement.getAttribute('role')") == "alert"


def test_tab_focuses_the_skip_link_and_slash_focuses_search(page, gallery_url):
    page.goto(f"{gallery_url}/inbox/")
    page.keyboard.press("Tab")
    assert page.evaluate("document.activeElement.className") == "gh-skip"
    page.keyboard.press("/")
    assert page.evaluate("document.activeElement.id") == "gh-search-input"


def test_mobile_menu_works_with_the_keyboard(page, gallery_url):
    page.set_viewport_size({"width": 390, "height": 800})
    page.goto(f"{gallery_url}/inbox/")
    page.get_by_role("button", name="Menu", exact=True).press("Enter")
    assert page.get_by_role("link", name="Insights").is_visible()
    page.keyboard.press("Escape")
    assert page.get_by_role("link", name="Insights").is_hidden()


def test_changing_a_filter_replaces_results_without_csp_errors(page, gallery_url, console_errors):
    page.goto(f"{gallery_url}/parts/?q=old")
    page.evaluate("document.getElementById('found').dataset.stale = 'yes'")
    page.select_option("select[name=project]", "payments")
    page.wait_for_selector("#found:not([data-stale])")
    assert page.url.endswith("/parts/?q=approved&project=payments")
    assert page.locator("#found time").inner_text().endswith("UTC")
    assert console_errors == []


def test_failed_htmx_request_shows_a_toast(page, gallery_url):
    page.route("**/parts/?*", lambda route: route.fulfill(status=500, body="no"))
    page.goto(f"{gallery_url}/parts/")
    page.select_option("select[name=project]", "payments")
    expect(page.locator(".gh-toast")).to_contain_text("Could not update this page (HTTP 500)")
