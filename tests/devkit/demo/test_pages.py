"""Every demo user follows the links of the demo, to one page of each route."""

import os
from io import StringIO
from urllib.parse import urlsplit

import pytest
from django.core.management import call_command
from django.urls import resolve

from catalog.models import User
from devkit.demo.users import DEMO_USERS
from tests.support.browser import find_overflow

pytestmark = [
    pytest.mark.browser,
    pytest.mark.drill,
    pytest.mark.skipif("GATEHOUSE_TORTURE" not in os.environ, reason="Takes minutes:  make drills"),
    pytest.mark.timeout(3600),
]

LINKS = "[...document.querySelectorAll('a[href^=\"/\"]')].map(link => link.getAttribute('href'))"


def crawl(page):
    """Return the routes that were opened, and their errors and horizontal overflow."""
    queue, problems = {"portal:inbox": "/"}, []
    opened = set()
    while routes := queue.keys() - opened:
        opened.add(route := min(routes))
        url = queue[route]
        response = page.request.get(url)
        if not response.ok:
            problems.append(f"{url}: status {response.status}")
        elif "text/html" in response.headers["content-type"]:
            page.goto(url)
            problems += find_overflow(page, url)
            for link in page.evaluate(LINKS):
                queue.setdefault(resolve(urlsplit(link).path).view_name, link)
    return opened, problems


def test_no_page_fails_or_overflows_for_any_demo_user(
    page, client, live_server, transactional_db, sandbox_cluster, settings, tmp_path
):
    settings.GITOPS_LOCAL_ROOT = str(tmp_path)
    settings.SANDBOX_CLUSTER_URL = sandbox_cluster.url
    call_command("load_demo", stdout=StringIO(), stderr=StringIO())
    problems = []
    page.on("pageerror", lambda error: problems.append(f"{page.url}: {error}"))
    for username in ["admin", *{user.job_title: user.username for user in DEMO_USERS}.values()]:
        client.cookies.clear()
        client.force_login(User.objects.get(username=username))
        cookie = client.cookies["sessionid"].value
        page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
        routes, found = crawl(page)
        assert len(routes) > 40, username
        problems += [f"{username}: {problem}" for problem in found]
    assert not problems, "\n".join(problems)
