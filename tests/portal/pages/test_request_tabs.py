"""The tabs of the change request page, and what its overview must show."""

import io
import re

import pytest
from django.db import connection
from django.test import Client
from django.test.utils import CaptureQueriesContext
from django.urls import reverse
from playwright.sync_api import expect

from portal.change_requests.gate_metrics import split_legacy_metrics
from releases.actions.add_evidence import add_evidence
from releases.gates.layout import GateMetric
from tests import factories
from tests.portal.pages.sample_project import FAILED
from tests.portal.pages.test_vulnerabilities import CRITICAL, add_scan
from tests.releases.team import Team


def get_url(request):
    return reverse("portal:change-request", args=[request.number])


@pytest.mark.parametrize(
    ("tab", "heading"),
    [
        ("changes", ">Artifacts<"),
        ("evidence", 'id="authors-title"'),
        ("activity", 'id="cr-timeline"'),
    ],
)
def test_tab_has_its_own_url_and_keeps_the_decision(world, as_, tab, heading):
    url, client = get_url(world.request()), as_("tom")
    overview, page = client.get(url).text, client.get(url, {"tab": tab}).text
    assert f'href="{url}?tab={tab}"' in overview
    assert (heading in overview, heading in page) == (False, True)
    assert "Your review" in page
    assert f"tab={tab}" in page.partition('hx-get="')[2].partition('"')[0]
    assert as_("olga").get(url, {"tab": tab}).status_code == 404


def test_unknown_tab_shows_the_overview(world, as_):
    assert 'id="cr-status"' in as_("tom").get(get_url(world.request()), {"tab": "../page"}).text


def test_events_are_loaded_only_for_the_activity_tab(world, as_):
    url, client = get_url(world.request()), as_("tom")
    for tab in ("overview", "activity"):
        with CaptureQueriesContext(connection) as queries:
            client.get(url, {"tab": tab})
        assert any('"audit_event"' in query["sql"] for query in queries) == (tab == "activity")


def test_tabs_stay_in_the_board_review(world, as_):
    request = world.request()
    url = f"{reverse('portal:board-item', args=[request.number])}?agenda={request.number}"
    assert f'href="{url}&amp;tab=activity"' in as_("tom").get(url).text
    page = as_("tom").get(f"{url}&tab=activity").text
    assert 'id="cr-timeline"' in page
    assert reverse("portal:board-approve", args=[request.number]) in page


@pytest.mark.reasons("open_objection", "open_question")
def test_open_questions_and_requested_changes_are_risks(world, as_):
    ci = factories.service_account(world.project).user
    request = world.request(world.release(world.version(by=ci)))
    url = reverse("portal:comment", args=[request.number])
    as_("sofia").post(url, {"text": "Is it warm?", "kind": "question", "whom": "person:tom"})
    as_("sofia").post(url, {"text": "Name an owner.", "kind": "changes_asked"})
    risks = [risk.message for risk, *_ in as_("tom").get(get_url(request)).context["risks"]]
    assert risks[:2] == ["Sofia Marino requested changes.", "1 open question."]
    page = as_("tom").get(get_url(request), {"tab": "changes"}).text
    assert f'href="{get_url(request)}#cr-risks"' in page


def test_risk_links_to_the_tab_with_its_details(world, as_):
    version = world.version()
    add_scan(world, version, CRITICAL)
    url = get_url(world.request(world.release(version)))
    assert f'href="{url}?tab=evidence#cr-flaws"' in as_("tom").get(url).text


def test_next_request_is_offered_after_a_decision(world, as_):
    other, request, client = world.request(), world.request(), as_("sofia")
    assert "Next request" not in client.get(get_url(request)).text

    def decide(verb, decided):
        data = {"statement_digest": decided.statement.digest, "comment": "Read it."}
        return client.post(reverse(f"portal:{verb}", args=[decided.number]), data, follow=True).text

    assert f'gh-next-request" href="{get_url(other)}"' in decide("reject", request)
    assert "Next request" not in decide("approve", other)


def test_failed_tests_are_named_once_with_the_next_step(world, as_):
    version = world.version()
    world.evidence(version, FAILED)
    request = world.request(world.release(version, tested=False))
    page = as_("tom").get(get_url(request)).text
    assert len(re.findall(r"1 of \d+ tests? failed: ", page)) == 1
    assert "Fix the tests and run the pipeline again, or upload a new JUnit report" in page
    assert "the rule is" not in page
    assert "Gate expression" in page


def test_passed_gate_shows_the_report_summary_and_keeps_the_values(world, as_):
    request = world.request()
    result = request.gate_results.filter(evidence__isnull=False).first()
    response = as_("tom").get(get_url(request))
    gate = response.context["passed_gates"][0]
    assert gate.detail == result.evidence.summary
    assert "failed is 0" in gate.values
    assert f"<p>{gate.values}</p>" in response.text


def test_legacy_numeric_results_become_rows():
    assert split_legacy_metrics(
        "auc is 0.7, the requirement is at least 0.75. "
        "auc for age=over 60 is 0.741, credit 8 has 0.769; required: worse by at most 0.01. "
        "No value was reported for brier. "
        "sex: rate is 0.3 for f and 0.5 for m, 60 %; required: they differ by at most 0.1."
    ) == (
        [
            GateMetric("auc", "0.7", "at least 0.75"),
            GateMetric(
                "auc for age=over 60", "0.741", "worse by at most 0.01", "credit 8 has 0.769"
            ),
            GateMetric(
                "sex: rate", "60 %", "they differ by at most 0.1", "0.3 for f and 0.5 for m"
            ),
        ],
        "No value was reported for brier.",
    )


@pytest.mark.browser
@pytest.mark.slow
def test_old_anchor_opens_its_tab_and_a_comment_follows_the_tabs(shared_world, page, live_server):
    request, client = shared_world.request(), Client()
    client.force_login(shared_world.tom)
    cookie = client.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
    page.goto(f"{get_url(request)}#authors-title", wait_until="commit")
    page.wait_for_url(re.compile(r"\?tab=evidence#authors-title$"))
    expect(page.locator("#authors-title")).to_be_in_viewport()
    comment = page.locator("#decision").get_by_label("Comment")
    comment.fill("half a sen")
    page.get_by_role("link", name="Activity").click()
    expect(page.get_by_role("heading", name="Timeline")).to_be_visible()
    expect(comment).to_have_value("half a sen")


@pytest.mark.reasons("manual_evidence")
def test_blocker_links_to_the_build_unless_the_report_was_uploaded_manually(world, as_):
    build = "https://ci.example.com/runs/7"
    manual, automatic = world.version(build_url=build), world.version(build_url=build)
    world.evidence(manual, FAILED)
    pipeline = factories.service_account(world.project, "ci-tests").user
    add_evidence(automatic, kind="junit", stream=io.BytesIO(FAILED), by=pipeline)
    for version, has_link in ((manual, False), (automatic, True)):
        request = world.request(world.release(version, tested=False))
        assert request.blocking[0].endswith(f" Build: {build}") == has_link
        response = as_("tom").get(get_url(request))
        assert (f'href="{build}"' in response.text) == has_link
        assert response.context["next"].reasons == []


def test_rows_do_not_depend_on_the_message(db):
    team = Team(gates=[{"name": "tests", "evidence": "junit", "expression": "evidence.failed > 5"}])
    request = team.request(team.build("ann"))
    request.gate_results.update(detail="Reworded.")
    assert "more than 5</td>" in team.read(request, team.ben)
