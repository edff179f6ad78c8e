"""The pack's HTML viewer, opened from disk in Chromium, works without a network."""

import pytest
from playwright.sync_api import expect

from tests.support.browser import axe_violations

pytestmark = [pytest.mark.browser]


@pytest.fixture
def opened(browser):
    """Open a page from disk. Any network request, script error or console error fails the test."""
    context = browser.new_context(reduced_motion="reduce")
    page = context.new_page()
    errors = []
    page.on("pageerror", lambda error: errors.append(str(error)))
    page.on(
        "console",
        lambda message: errors.append(message.text) if message.type == "error" else None,
    )
    page.on(
        "request",
        lambda request: None if request.url.startswith("file:") else errors.append(request.url),
    )

    def open_page(folder):
        page.goto((folder / "index.html").as_uri())
        return page

    yield open_page
    context.close()
    assert errors == []


def get_verdict(page):
    element = page.locator("#verdict")
    expect(element).not_to_contain_text("Verifying")
    return element.inner_text()


def test_viewer_shows_samples_and_counts(folder, opened):
    page = opened(folder)
    assert "Project payments" in page.locator("#sentence").inner_text()
    assert page.locator("#samples > details").count() == 3
    page.locator("#samples > details").first.locator("summary").first.click()
    assert "Priya Raman requested deployment of" in page.locator("#samples").inner_text()
    assert page.locator("h2").first.inner_text() == "Change report"
    assert "passed" in page.locator("#changes").inner_text()
    assert "equal" in page.locator("#compared").inner_text()
    assert "log entries existed by 20" in page.locator("#log").inner_text()


def test_viewer_verifies_signature_proofs_and_names(folder, opened):
    page = opened(folder)
    page.locator("#verify").click()
    result = get_verdict(page)
    assert "All browser checks passed." in result
    assert "entries are included in the log" in result


@pytest.mark.parametrize(
    ("before", "after", "message"),
    [
        (r"\"outcome\":\"success\"", r"\"outcome\":\"failure\"", "is not in the log"),
        ('"Sofia Marino"', '"Olga Petrova"', "does not match its commitment"),
        ("log.example/gatehouse\\n", "log.example/gatehousf\\n", "signature is invalid"),
    ],
)
def test_viewer_detects_modified_data(folder, opened, before, after, message):
    path = folder / "index.html"
    text = path.read_text()
    assert before in text
    path.write_text(text.replace(before, after))
    page = opened(folder)
    page.locator("#verify").click()
    result = get_verdict(page)
    assert "Verification failed" in result
    assert message in result


def test_viewer_verifies_folder_against_manifest(folder, opened):
    page = opened(folder)
    page.set_input_files("#folder", folder)
    result = get_verdict(page)
    assert "All browser checks passed." in result
    assert "files match the manifest" in result


def test_viewer_detects_modified_file_in_folder(folder, opened):
    (folder / "samples/CR-1/summary.txt").write_text("All is well.\n")
    page = opened(folder)
    page.set_input_files("#folder", folder)
    assert "samples/CR-1/summary.txt does not match the manifest" in get_verdict(page)


def test_viewer_has_no_accessibility_violations(folder, opened):
    page = opened(folder)
    page.locator("#samples > details").first.locator("summary").first.click()
    assert axe_violations(page) == []
