"""Search respects permissions and erasure."""

from datetime import timedelta

import pytest
from django.db import connection
from django.utils import timezone

from catalog.models import Project, ProjectUserObjectPermission
from portal.search.analysis import MAX_LISTED_PROJECTS
from portal.search.engine import search
from releases.erasure import erase
from releases.models import ChangeRequest
from tests import factories
from tests.portal.search.company import add_scan
from tests.portal.search.test_results import EVERYDAY_QUERIES

OTHER_PROJECT_QUERIES = ("ledger", "ledgr", "libwebp", "CVE-2023-4863", "payments-eu staging")


def add_empty_projects(user, count):
    grant = ProjectUserObjectPermission.objects.get(user=user, permission__codename="view_project")
    projects = Project.objects.bulk_create(
        Project(slug=f"x{number}", risk_tier="low", created_by=user) for number in range(count)
    )
    ProjectUserObjectPermission.objects.bulk_create(
        ProjectUserObjectPermission(user=user, permission=grant.permission, content_object=project)
        for project in projects
    )


@pytest.mark.parametrize("more_projects", [0, MAX_LISTED_PROJECTS])
def test_member_of_another_project_finds_only_that_project(more_projects, world):
    outsider = factories.member("olga", Project.objects.get(slug="payments-eu"), "viewer")
    add_empty_projects(outsider, more_projects)
    hits = [hit for text, *_ in EVERYDAY_QUERIES for hit in search(text, outsider).hits]
    assert {hit.result.project for hit in hits} == {"payments-eu"}
    assert not search("autumn", outsider).matching
    for text in OTHER_PROJECT_QUERIES:
        assert search(text, outsider).hits, text
        assert not search(text, world.vera).matching, text


def test_hidden_rows_change_no_result(world):
    def run():
        return [search(text, world.vera, limit=1) for text in ("log4j", "paymnets", "pay prod")]

    before = run()
    for slug in ("paymnets", "pay"):
        add_scan(factories.version(factories.project(slug), "log4j"), "log4j", "CVE-2021-44228")
    assert run() == before


def test_role_in_one_environment_finds_what_its_pages_show(world, client):
    user = factories.member("olga", world.project, "developer", environments=[world.staging])
    client.force_login(user)
    hits = search("payments production", user).hits
    assert hits
    assert {client.get(hit.result.url).status_code for hit in hits} == {200}

    expired = timezone.now() - timedelta(days=1)
    ProjectUserObjectPermission.objects.filter(user=user).update(expires_at=expired)
    assert not search("payments production", user).matching


def test_token_needs_the_read_scope(world, client):
    def get(scopes):
        headers = {"Authorization": f"Bearer {factories.token(world.tom, scopes)}"}
        return client.get("/api/v1/search/?q=payments", headers=headers)

    assert get(["artifacts"]).status_code == 403
    assert get(["read"]).json()["results"][0]["url"] == "/projects/payments/"
    assert client.get("/api/v1/search/?q=payments").status_code == 401


def test_erased_reason_is_not_found(world, find):
    assert find("checkout")
    erase(world.priya)
    assert find("checkout") == find("erased") == []
    assert find("INC-42") == [
        ("change_request", f"{ChangeRequest.objects.earliest('pk')}: payments 2026.10.3 to staging")
    ]


@pytest.mark.django_db
def test_reasons_are_indexed_only_as_trigrams():
    """Other index types would keep whole words after an erasure."""
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT indexdef FROM pg_indexes WHERE tablename = 'releases_changerequest' "
            r"AND indexdef ~ '\mreason\M'"
        )
        [(definition,)] = cursor.fetchall()
    assert "gin_trgm_ops" in definition
