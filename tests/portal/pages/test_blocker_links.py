"""Whatever holds a change request up leads to the page on which it is mended."""

import pytest
from django.urls import reverse

from catalog.models import Membership
from models_registry.sync.identity import NEW_RELEASE_HINT
from portal.change_requests.blockers import get_blocker_links
from portal.change_requests.detail import ChangeRequestDetail
from releases.actions.add_quarantine import add_quarantine
from releases.actions.reevaluate import reevaluate
from tests import factories
from tests.portal.pages.sample_project import FAILED
from tests.portal.pages.test_quarantine import said


def address(request, who="priya"):
    [hold] = get_blocker_links(ChangeRequestDetail.load(request.number, factories.person(who)))
    return hold.url


def test_a_missing_report_leads_to_where_it_is_added_for_whoever_may(world, as_):
    version = world.version()
    request = world.request(world.release(version, tested=False))
    page = reverse("releases:artifact-version", args=[version.pk])
    assert address(request) == f"{page}#add-evidence-title"
    assert address(request, "vera") == page
    shown = said(as_("priya").get(reverse("portal:change-request", args=[request.number])))
    assert f'<a href="{page}#add-evidence-title">Add it</a>' in shown


def test_a_failed_gate_leads_to_its_report(world):
    version = world.version()
    report = world.evidence(version, FAILED)
    request = world.request(world.release(version, tested=False))
    assert address(request).endswith(f"/{version.pk}/#evidence-{report.pk}")


def test_unknown_authors_lead_to_who_wrote_it(world):
    world.policy("strict", separation_of_duties={"unknown_authors": "block"})
    assert address(world.request()) == "#authors-title"


def test_what_is_barred_leads_to_the_bars(world):
    release = world.release()
    request = world.request(release)
    add_quarantine(release, reason="It loses orders.", by=factories.admin())
    reevaluate(request.number, by=factories.admin())
    assert address(request) == reverse("portal:bars")


@pytest.mark.parametrize(
    ("sentence", "route", "arguments"),
    [
        (f"credit-model 8 was deleted. {NEW_RELEASE_HINT}", "releases:new-release", []),
        ("No policy is in force in staging.", "deployments:environment", ["staging"]),
    ],
)
def test_what_no_gate_says_leads_to_what_it_is_about(world, sentence, route, arguments):
    story = ChangeRequestDetail.load(world.request().number, world.priya)
    story.change_request.blocking = [sentence]
    [hold] = get_blocker_links(story)
    assert hold.url == reverse(route, args=["payments", *arguments])


def test_a_rule_that_nobody_can_meet_leads_to_the_members(world):
    Membership.objects.filter(project=world.project, role__slug="security").delete()
    assert address(world.request()) == reverse("catalog:project-members", args=["payments"])
