"""Retiring environments and archiving projects in their settings, and restoring them."""

import html

from django.urls import reverse

from releases.actions.withdraw import withdraw
from releases.models import ChangeRequest
from releases.states import OPEN_STATES

REASON = {"reason": "The customer has left."}


def page_text(response):
    return " ".join(html.unescape(response.content.decode()).split())


def withdraw_open_requests(world):
    for request in ChangeRequest.objects.filter(state__in=OPEN_STATES):
        withdraw(request.number, comment="Not any more.", by=world.priya)


def test_environment_can_be_retired_and_restored(world, as_):
    withdraw_open_requests(world)
    client, url_args = as_("oskar"), [world.project.slug, "staging"]
    page = reverse("deployments:environment", args=url_args)
    assert "Retire this environment?" in page_text(
        client.get(reverse("catalog:environment-settings", args=url_args))
    )
    invalid = client.post(reverse("deployments:retire", args=url_args), {"reason": ""})
    assert (invalid.status_code, "This field is required." in page_text(invalid)) == (422, True)
    response = client.post(reverse("deployments:retire", args=url_args), REASON, follow=True)
    assert "staging was retired. Its history is kept." in page_text(response)
    assert "This environment is retired" in page_text(client.get(page))
    assert "New change request" not in page_text(as_("admin").get(page))
    overview = page_text(as_("tom").get(reverse("portal:project", args=url_args[:1])))
    assert "Retired:" in overview
    restored = as_("oskar").post(reverse("deployments:reinstate", args=url_args), follow=True)
    assert "staging was restored." in page_text(restored)
    assert "This environment is retired" not in page_text(client.get(page))


def test_project_can_be_archived_and_unarchived(world, as_):
    url_args = [world.project.slug]
    page, projects = reverse("portal:project", args=url_args), reverse("catalog:projects")
    withdraw_open_requests(world)
    response = as_("oskar").post(reverse("deployments:archive", args=url_args), REASON, follow=True)
    assert "was archived and is now read-only." in page_text(response)
    text = page_text(as_("tom").get(page))
    assert "This project is archived" in text
    assert "New change request" not in text
    link = f'href="{page}"'
    assert link not in as_("tom").get(projects).content.decode()
    assert link in as_("tom").get(f"{projects}?archived=yes").content.decode()
    assert as_("tom").post(reverse("deployments:unarchive", args=url_args)).status_code == 403
    assert "was unarchived." in page_text(
        as_("oskar").post(reverse("deployments:unarchive", args=url_args), follow=True)
    )
    assert link in as_("tom").get(projects).content.decode()


def test_retiring_an_environment_fails_and_lists_open_requests(world, as_):
    request = world.request()
    url_args = [world.project.slug, request.environment.name]
    response = as_("oskar").post(reverse("deployments:retire", args=url_args), REASON)
    assert response.status_code == 409
    assert f"Still in progress: {request.label}" in page_text(response)


def test_promotion_to_a_retired_environment_is_not_offered(world, as_):
    done = world.deployed()
    page = reverse("portal:change-request", args=[done.number])
    promotion_query = f"environment={world.production.pk}"
    assert promotion_query in as_("priya").get(page).content.decode()
    as_("oskar").post(
        reverse("deployments:retire", args=[world.project.slug, "production"]), REASON
    )
    assert promotion_query not in as_("priya").get(page).content.decode()
