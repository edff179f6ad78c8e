"""An environment is retired and a project archived in their settings, and brought back there."""

import html

from django.urls import reverse

from releases.actions.withdraw import withdraw
from releases.models import ChangeRequest
from releases.states import OPEN_STATES

WHY = {"reason": "The customer has left."}


def said(answer):
    return " ".join(html.unescape(answer.content.decode()).split())


def nothing_under_way(world):
    for request in ChangeRequest.objects.filter(state__in=OPEN_STATES):
        withdraw(request.number, comment="Not any more.", by=world.priya)


def test_an_environment_is_retired_and_used_again(world, as_):
    nothing_under_way(world)
    client, at = as_("oskar"), [world.project.slug, "staging"]
    page = reverse("deployments:environment", args=at)
    assert "Retire this environment?" in said(
        client.get(reverse("catalog:environment-settings", args=at))
    )
    refused = client.post(reverse("deployments:retire", args=at), {"reason": ""})
    assert (refused.status_code, "This field is required." in said(refused)) == (422, True)
    done = client.post(reverse("deployments:retire", args=at), WHY, follow=True)
    assert "staging is retired. Its history stays." in said(done)
    assert "This environment is retired" in said(client.get(page))
    assert "New change request" not in said(as_("admin").get(page))
    overview = said(as_("tom").get(reverse("portal:project", args=at[:1])))
    assert "Retired:" in overview
    back = as_("oskar").post(reverse("deployments:reinstate", args=at), follow=True)
    assert "staging is in use again." in said(back)
    assert "This environment is retired" not in said(client.get(page))


def test_a_project_is_archived_and_goes_on(world, as_):
    at = [world.project.slug]
    page, projects = reverse("portal:project", args=at), reverse("catalog:projects")
    nothing_under_way(world)
    done = as_("oskar").post(reverse("deployments:archive", args=at), WHY, follow=True)
    assert "is archived. Everything in it can still be read." in said(done)
    shown = said(as_("tom").get(page))
    assert "This project is archived" in shown
    assert "New change request" not in shown
    link = f'href="{page}"'
    assert link not in as_("tom").get(projects).content.decode()
    assert link in as_("tom").get(f"{projects}?archived=yes").content.decode()
    assert as_("tom").post(reverse("deployments:unarchive", args=at)).status_code == 403
    assert "goes on where it stood" in said(
        as_("oskar").post(reverse("deployments:unarchive", args=at), follow=True)
    )
    assert link in as_("tom").get(projects).content.decode()


def test_what_is_under_way_is_named_where_somebody_retires(world, as_):
    request = world.request()
    at = [world.project.slug, request.environment.name]
    answer = as_("oskar").post(reverse("deployments:retire", args=at), WHY)
    assert answer.status_code == 409
    assert f"{request.label} did not come to an end yet" in said(answer)


def test_nobody_is_led_on_to_a_retired_environment(world, as_):
    done = world.deployed()
    page = reverse("portal:change-request", args=[done.number])
    onward = f"environment={world.production.pk}"
    assert onward in as_("priya").get(page).content.decode()
    as_("oskar").post(reverse("deployments:retire", args=[world.project.slug, "production"]), WHY)
    assert onward not in as_("priya").get(page).content.decode()
