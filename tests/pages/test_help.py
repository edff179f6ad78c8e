"""The manual in the portal: every link leads somewhere, and every page to what is written about it."""

import re

import pytest
from django.urls import get_resolver

from portal.help.manual import FIRST, pages, search
from portal.help.places import PLACES, help_for
from tests.support.browser import axe_violations

LINK = re.compile(r'href="/help/(?:([^"#]+)/)?(?:#([^"]+))?"')


def routes(resolver, name=""):
    for each in resolver.url_patterns:
        if hasattr(each, "url_patterns"):
            yield from routes(each, f"{each.namespace}:" if each.namespace else name)
        elif each.name:
            yield f"{name}{each.name}"


def test_every_link_within_the_manual_leads_to_a_page_and_a_heading_that_are_there():
    anchors = {
        name: set(re.findall(r'<h\d id="([^"]+)"', page.html)) for name, page in pages().items()
    }
    assert len(anchors) > 40
    lost = [
        (name, page, anchor)
        for name, each in pages().items()
        for page, anchor in LINK.findall(each.html)
        if (page or FIRST) not in anchors or (anchor and anchor not in anchors[page or FIRST])
    ]
    assert lost == []


def test_every_page_of_the_portal_leads_to_a_part_of_the_manual_that_is_there():
    known = set(routes(get_resolver()))
    assert [each for each in PLACES if not any(name.startswith(each) for name in known)] == []
    for place in PLACES.values():
        name, _, anchor = place.partition("#")
        assert name in pages()
        assert not anchor or f'id="{anchor}"' in pages()[name].html, place
    assert help_for("deployments:findings") == "/help/watching/#what-is-found"
    assert help_for("nothing") == "/help/"


def test_words_are_found_where_they_are_explained():
    assert search("compensating control")[0].page == "glossary"
    assert search("change window")[0].page == "calendar"
    rollout = next(each for each in search("rollout") if each.page == "glossary")
    assert rollout.excerpt.startswith("… Rollout what a cluster does")
    assert search("") == search("never written anywhere") == []


@pytest.mark.django_db
def test_the_manual_is_read_and_searched_in_the_portal(world, as_):
    client = as_("tom")
    page = client.get("/change-requests/").content.decode()
    assert 'href="/help/approvers/"' in page
    assert "What you sign" in client.get("/help/approvers/").content.decode()
    found = client.get("/help/", {"q": "<b>freeze"}).content.decode()
    assert "&lt;b&gt;freeze" in found
    assert "<b>freeze" not in found
    assert client.get("/help/nowhere/").status_code == 404
    assert client.get("/help/../settings/").status_code == 404


def test_axe_finds_nothing_in_the_manual(page, shared_world, live_server, client):
    client.force_login(shared_world.priya)
    cookie = client.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
    for address in ("/help/", "/help/evidence/", "/help/?q=freeze"):
        page.goto(address)
        assert axe_violations(page) == []


def test_the_search_finds_signs_as_they_are_written():
    assert search("drift.columns.<name>")
