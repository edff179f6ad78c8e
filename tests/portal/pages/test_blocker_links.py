"""Each blocker of a change request links to the page that resolves it."""

from django.urls import reverse
from django.utils import timezone

from catalog.models import Membership
from portal.change_requests.blockers import get_blocker_links, link_gate
from portal.change_requests.detail import ChangeRequestDetail
from releases.actions.add_quarantine import add_quarantine
from releases.actions.reevaluate import reevaluate
from releases.models import PolicyActivation
from releases.states import GateVerdict
from tests import factories
from tests.portal.pages.sample_project import FAILED
from tests.portal.pages.test_quarantine import page_text


def get_blocker_url(request, username="priya"):
    detail = ChangeRequestDetail.load(request.number, factories.person(username))
    gates = [
        link_gate(row, detail) for row in detail.gates if not GateVerdict(row.outcome).is_passing
    ]
    [blocker] = [*get_blocker_links(detail), *gates]
    return blocker.url


def test_missing_report_links_to_the_upload_form_for_permitted_users(world, as_):
    version = world.version()
    request = world.request(world.release(version, tested=False))
    page = reverse("releases:artifact-version", args=[version.pk])
    assert get_blocker_url(request) == f"{page}#add-evidence-title"
    assert get_blocker_url(request, "vera") == page
    text = page_text(as_("priya").get(reverse("portal:change-request", args=[request.number])))
    assert f'<a href="{page}#add-evidence-title">Upload report</a>' in text


def test_failed_gate_links_to_its_report(world):
    version = world.version()
    report = world.evidence(version, FAILED)
    request = world.request(world.release(version, tested=False))
    assert get_blocker_url(request).endswith(f"/{version.pk}/#evidence-{report.pk}")


def test_unknown_authors_blocker_links_to_its_fix(world):
    world.policy("strict", separation_of_duties={"unknown_authors": "block"})
    assert get_blocker_url(world.request()) == "/projects/payments/unmatched-authors/"
    release = world.release(world.version("worker", authors=[]))
    assert get_blocker_url(world.request(release)) == "#authors-title"


def test_quarantine_blocker_links_to_the_quarantine_list(world):
    release = world.release()
    request = world.request(release)
    add_quarantine(release, reason="It loses orders.", by=factories.admin())
    reevaluate(request.number, by=factories.admin())
    assert get_blocker_url(request) == reverse("portal:bars")


def test_other_blocker_links_to_the_environment(world):
    PolicyActivation.objects.update(ended_at=timezone.now())
    url = reverse("deployments:environment", args=["payments", "staging"])
    assert get_blocker_url(world.request()) == url


def test_unsatisfiable_rule_links_to_the_members_page(world):
    Membership.objects.filter(project=world.project, role__slug="security").delete()
    assert get_blocker_url(world.request()) == reverse("catalog:project-members", args=["payments"])
