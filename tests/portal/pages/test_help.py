"""The manual under /help/: links, navigation, search and redirects."""

import re

import pytest
from django.urls import get_resolver

from portal.help.manual import INDEX, load_navigation, load_pages, search
from portal.help.topics import HELP_TOPICS, get_help_topic
from tests.support.browser import axe_violations

LINK = re.compile(r'href="/help/(?:([^"#]+)/)?(?:#([^"]+))?"')


# Every page that an earlier manual had and this one lacks.
FORMER_PAGES = """
    approvers architecture audit-log auditors baseline-policies calendar ci-authors ci/circleci
    ci/github ci/gitlab ci/jenkins compliance evidence evidence-packs executors gates glossary
    guarantees models notifications operators performance policies privacy protected-environments
    sandbox-cluster secrets siem threat-model watching witnesses
    guides/absences guides/access-reviews guides/admission-enforcement guides/baseline-policies
    guides/change-lists guides/configuration-as-code guides/custom-evidence guides/dora-metrics
    guides/evidence-packs guides/lineage guides/manifest-diffs guides/model-cards
    guides/model-integrity guides/model-metrics guides/model-validation guides/post-deploy-checks
    guides/promotion guides/quarantine guides/rebuilds guides/search guides/signed-reports
    guides/snapshots guides/verifying-the-log integrations/alerts integrations/alias-targets
    integrations/aws-targets integrations/azure-pipelines integrations/circleci
    integrations/github-app integrations/helm-adoption integrations/jenkins integrations/kserve
    integrations/model-registries integrations/monorepos integrations/oci-registries
    integrations/retraining integrations/seldon integrations/siem integrations/tested-against
    integrations/tickets integrations/webhook-target
"""


def list_routes(resolver, name=""):
    for pattern in resolver.url_patterns:
        if hasattr(pattern, "url_patterns"):
            yield from list_routes(pattern, f"{pattern.namespace}:" if pattern.namespace else name)
        elif pattern.name:
            yield f"{name}{pattern.name}"


def test_manual_links_point_to_existing_pages_and_headings():
    anchors = {
        name: set(re.findall(r'<h\d id="([^"]+)"', page.html))
        for name, page in load_pages().items()
    }
    assert len(anchors) > 40
    broken = [
        (name, page, anchor)
        for name, source in load_pages().items()
        for page, anchor in LINK.findall(source.html)
        if (page or INDEX) not in anchors or (anchor and anchor not in anchors[page or INDEX])
    ]
    assert broken == []
    for name, page in load_pages().items():
        assert set(re.findall(r'href="#([^"]+)"', page.html)) <= anchors[name], name


def test_help_topics_map_existing_routes_to_existing_sections():
    route_names = set(list_routes(get_resolver()))
    assert [
        pattern
        for pattern in HELP_TOPICS
        if not any(name.startswith(pattern) for name in route_names)
    ] == []
    for topic in HELP_TOPICS.values():
        name, _, anchor = topic.partition("#")
        assert name in load_pages()
        assert not anchor or f'id="{anchor}"' in load_pages()[name].html, topic
    assert get_help_topic("deployments:findings") == "/help/guides/drift/#resolve-drift"
    assert get_help_topic("nothing") == "/help/"


def test_search_ranks_the_explaining_page_first():
    assert search("compensating control")[0].page == "reference/glossary"
    assert search("change window")[0].page == "guides/calendar"
    rollout = next(section for section in search("rollout") if section.page == "reference/glossary")
    assert rollout.excerpt.startswith("… Rollout The replacement of")
    assert search("") == search("never written anywhere") == []


@pytest.mark.django_db
def test_manual_can_be_read_and_searched_in_the_ui(world, as_):
    client = as_("tom")
    page = client.get("/").content.decode()
    assert 'href="/help/guides/approvals/"' in page
    assert "Separation of duties" in client.get("/help/guides/approvals/").content.decode()
    results = client.get("/help/", {"q": "<b>freeze"}).content.decode()
    assert "&lt;b&gt;freeze" in results
    assert "<b>freeze" not in results
    assert client.get("/help/nowhere/").status_code == 404
    assert client.get("/help/../settings/").status_code == 404


def test_manual_pages_are_accessible(page, shared_world, live_server, client):
    client.force_login(shared_world.priya)
    cookie = client.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
    for url in ("/help/", "/help/reference/evidence-formats/", "/help/?q=freeze"):
        page.goto(url)
        assert axe_violations(page) == []


def test_search_matches_punctuation_literally():
    assert search("drift.columns.<name>")


def test_navigation_lists_every_topic_once():
    listed_names = [page.name for topics in load_navigation().values() for page in topics]
    topics = [name for name in load_pages() if "/" in name and not name.startswith("adr/")]
    assert sorted(listed_names) == sorted(topics)


@pytest.mark.django_db
def test_navigation_marks_the_current_page_and_markers_are_hidden(world, as_):
    html = " ".join(as_("tom").get("/help/reference/settings/").content.decode().split())
    assert re.findall(r"<details open> <summary>(.*?)</summary>", html) == ["Reference"]
    assert 'href="/help/reference/settings/" aria-current="page"' in html
    assert "<code>SECRET_KEY</code>" in html
    assert "end generated" not in html


@pytest.mark.django_db
def test_help_pages_keep_the_main_and_account_menus(world, as_):
    html = as_("tom").get("/help/").content.decode()
    assert 'href="/dashboard/"' in html
    assert 'action="/accounts/logout/"' in html


@pytest.mark.django_db
def test_former_pages_redirect_to_existing_pages(world, as_):
    client = as_("tom")
    current_urls = {page.url for page in load_pages().values()}
    current_urls |= {section.url for page in load_pages().values() for section in page.sections}
    for name in FORMER_PAGES.split():
        response = client.get(f"/help/{name}/")
        assert response.status_code == 301, name
        assert response["Location"] in current_urls, name
    assert client.get("/help/gates/?q=argo")["Location"] == "/help/integrations/ci-gates/?q=argo"
    response = client.get("/help/guides/quarantine/?q=ban")
    assert response["Location"] == "/help/guides/rollback/?q=ban#quarantine-content"
