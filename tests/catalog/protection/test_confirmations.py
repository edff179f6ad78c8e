"""New CI credentials and alert sources count as their issuer until a second person confirms them."""

import time
from datetime import timedelta
from uuid import uuid4

import pytest
from django.test import Client
from django.utils import timezone
from rest_framework.test import APIClient

from catalog.actions.decide_config_change import approve_config_change, reject_config_change
from catalog.errors import NotPermitted
from catalog.models import ConfigChange
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK
from integrations.alerts.auto_response import react_to_alert
from integrations.alerts.models import Signal
from integrations.monitoring.actions.rules import create_rule, update_rule
from integrations.monitoring.spec import RuleSpec
from releases.actions.add_evidence import add_evidence
from releases.errors import SelfApproval
from releases.models import ChangeRequest
from tests import factories
from tests.guarantees.inputs.responsibility import is_excluded, shows_responsibility
from tests.integrations.alerts.test_alerts import Monitor, alert
from tests.integrations.monitoring.scenario import run_workers
from tests.releases.duties_scenario import Production
from tests.releases.scenario import SECURITY, TESTS_PASS, junit
from tests.releases.validation.test_validations import delegate
from tests.support.api_clients import create_api_client
from tests.support.api_scenario import upload
from tests.support.cached_fixtures import cached_fixture
from tests.support.oidc_issuer import AUDIENCE, Signer

ACCOUNT = "/api/v1/service-accounts/pipeline/"
PROJECT = "/api/v1/projects/payments/"
GITHUB = "https://token.actions.githubusercontent.com"
IDS = {"repository_id": "777", "repository_owner_id": "4242"}


def build(scenario, **policy):
    """Oskar administers the project and can also approve for security."""
    factories.member("oskar", scenario.project, "security")
    site = Production(scenario, protect=False, **policy)
    site.api = create_api_client(site.oskar)
    return site


@cached_fixture
def site(cached_scenario):
    site = build(cached_scenario, gates=[TESTS_PASS | {"require_ci": True}])
    site.protect()
    return site


def bearer(token):
    client = APIClient()
    client.credentials(HTTP_AUTHORIZATION=f"Bearer {token}")
    return client


def issue(site, account=ACCOUNT):
    body = {
        "name": "rotated",
        "scopes": ["read", "artifacts", "releases", "changes"],
        "expires_at": timezone.now() + timedelta(days=1),
    }
    response = site.api.post(f"{account}tokens/", body)
    assert response.status_code == 201, response.content
    return response.json()


def with_token(site, settings):
    token = issue(site)
    return token, bearer(token["token"])


def with_trust(site, settings):
    settings.PUBLIC_URL, signer, now = AUDIENCE, Signer(), int(time.time())
    body = {"issuer": GITHUB, "claims": IDS, "keys": {"keys": [signer.public]}}
    trust = site.api.post(f"{ACCOUNT}trusts/", body).json()
    claims = {"iss": GITHUB, "aud": AUDIENCE, "iat": now, "exp": now + 60, "jti": str(uuid4())}
    token = signer.sign(claims | IDS | {"event_name": "push"})
    return trust, bearer(APIClient().post("/api/v1/ci/tokens/", {"token": token}).json()["token"])


def with_role(site, settings):
    reader = factories.service_account(site.project, "reader", role="viewer").user
    membership = site.api.post(f"{PROJECT}members/", {"user": "reader", "role": "ci"}).json()
    return membership, create_api_client(reader)


def send_report(client, version, **fields):
    body = {"kind": "junit", "name": "unit", "file": upload(junit()), **fields}
    return client.post(f"/api/v1/artifact-versions/{version.pk}/evidence/", body, "multipart")


def get_change(credential):
    return ConfigChange.objects.get(pk=credential["config_change"])


def view(site, path):
    browser = Client()
    browser.force_login(site.priya)
    response = browser.get(path)
    assert response.status_code == 200
    return response.text


def test_confirmations_of_two_tokens_have_different_titles(site, settings):
    first, second = (get_change(with_token(site, settings)[0]) for _ in range(2))
    assert first.summary != second.summary


@pytest.mark.parametrize("create", [with_token, with_trust, with_role])
def test_new_credential_is_not_ci_until_confirmed(site, settings, create):
    credential, client = create(site, settings)
    change, version = get_change(credential), site.version()
    assert credential["confirmed"] is False
    failed = site.upload(version, failed=1)
    assert send_report(client, version, replaces=[failed.pk]).status_code == 400
    assert send_report(client, version).json()["manual"] is True
    request = site.submit(version)
    [blocker] = request.blocking
    assert "unconfirmed credential" in blocker
    assert blocker.endswith(change.get_absolute_url())

    with pytest.raises(NotPermitted):
        approve_config_change(change, by=site.oskar)
    approve_config_change(change, by=site.priya)
    assert site.approve(site.refresh(request), by=site.oskar).state == "queued"
    assert send_report(client, site.version()).json()["manual"] is False


@pytest.mark.parametrize("step", ["version", "release", "request"])
@shows_responsibility("issue_token")
def test_issuer_cannot_approve_what_unconfirmed_token_did(site, step):
    confirmed, unconfirmed = create_api_client(site.ci), bearer(issue(site)["token"])

    def post(name, path, body):
        response = (unconfirmed if name == step else confirmed).post(PROJECT + path, body)
        assert response.status_code == 201, response.content
        return response.json()

    source = {"authors": [{"email": site.tom.email}]}
    body = {"artifact": "api", "kind": "image", "version": "1", "digest": factories.digest("api")}
    version = post("version", "artifact-versions/", body | {"source": source})
    site.upload(site.project.artifacts.get(name="api").versions.get())
    release = post("release", "releases/", {"version": "1", "artifact_versions": [version["id"]]})
    body = {"release": release["id"], "environment": "production", "reason": "Ship it."}
    request = site.refresh(
        ChangeRequest(number=post("request", "change-requests/", body)["number"])
    )
    with pytest.raises(SelfApproval, match="issued an unconfirmed credential"):
        site.approve(request, by=site.oskar)
    assert site.approve(request, by=site.sofia).state == "queued"


@shows_responsibility("create_oidc_trust", "exchange_identity_token")
def test_creator_of_unconfirmed_trust_cannot_approve_what_its_jobs_did(site, settings):
    version = site.version()
    send_report(with_trust(site, settings)[1], version)
    assert is_excluded(site.oskar, site.submit(version))


def test_members_page_links_to_confirmation_of_role(site, settings):
    role, _ = with_role(site, settings)
    browser = Client()
    browser.force_login(site.oskar)
    page = browser.get(f"/projects/{site.project.slug}/members/").text
    assert f'href="{get_change(role).get_absolute_url()}"' in page


def test_service_account_page_links_to_confirmation_of_trust(site, settings):
    trust, _ = with_trust(site, settings)
    page = view(site, "/service-accounts/pipeline/")
    section = page.partition('id="trusts-title"')[2].partition("</section>")[0]
    assert f'href="{get_change(trust).get_absolute_url()}"' in section


def test_confirmation_page_lists_what_the_credential_did(site):
    token, version = issue(site), site.version()
    path, client = get_change(token).get_absolute_url(), bearer(token["token"])
    site.upload(version)
    assert "No reports, versions" in view(site, path)
    reports = [send_report(client, version, name=f"job-{number}").json() for number in range(11)]
    body = {"version": "7", "artifact_versions": [version.pk]}
    release = client.post(f"{PROJECT}releases/", body).json()
    body = {"release": release["id"], "environment": "production", "reason": "Ship it."}
    number = client.post(f"{PROJECT}change-requests/", body).json()["number"]
    page = view(site, path)
    assert f"/artifact-versions/{version.pk}/#evidence-{reports[-1]['id']}" in page
    assert (page.count("#evidence-"), "and 1 older" in page) == (10, True)
    assert 'href="/projects/payments/releases/7/"' in page
    assert f"CR-{number}: 7 to production (blocked)" in page


def test_pages_do_not_call_a_report_from_an_unconfirmed_token_manual(cached_scenario):
    site = build(cached_scenario, gates=[TESTS_PASS])
    site.protect()
    version = site.version()
    send_report(bearer(issue(site)["token"]), version)
    page = view(site, f"/change-requests/{site.submit(version).label}/")
    assert f"from an unconfirmed credential that {site.oskar.display_name} issued" in page
    assert "uploaded manually" not in page + view(site, f"/artifact-versions/{version.pk}/")
    send_report(create_api_client(site.tom), version, name="extra")
    page = view(site, f"/change-requests/{site.submit(version).label}/")
    assert f"evidence that {site.tom.display_name} uploaded manually" in page
    assert f"from an unconfirmed credential that {site.oskar.display_name} issued" in page


def test_blocked_request_page_links_to_confirmation(site):
    token, version = issue(site), site.version()
    send_report(bearer(token["token"]), version)
    browser = Client()
    browser.force_login(site.oskar)
    link = f'href="{get_change(token).get_absolute_url()}"'
    for path in (f"/change-requests/{site.submit(version).label}/", "/service-accounts/pipeline/"):
        assert link in browser.get(path).text


@pytest.mark.parametrize("ending", ["rejected", "outdated"])
def test_rejected_or_revoked_token_never_becomes_ci(
    site, ending, django_capture_on_commit_callbacks
):
    token, version = issue(site), site.version()
    send_report(bearer(token["token"]), version)
    earlier = site.submit(version, by=site.priya)
    with django_capture_on_commit_callbacks() as callbacks:
        if ending == "rejected":
            reject_config_change(get_change(token), by=site.priya)
        else:
            site.api.post(f"/api/v1/tokens/{token['id']}/revoke/", {})
    assert REEVALUATE_PROJECT_TASK in str(callbacks)
    assert get_change(token).state == ending
    assert site.submit(version).state == "blocked"
    [blocker] = site.refresh(earlier).blocking
    assert blocker.endswith("Upload it again with a confirmed credential.")
    link = f'href="{get_change(token).get_absolute_url()}"'
    assert link not in view(site, f"/change-requests/{earlier.label}/")


def test_credentials_from_before_protection_are_confirmed(cached_scenario):
    site = build(cached_scenario)
    token = issue(site)
    site.protect()
    listed = site.api.get(f"/api/v1/tokens/{token['id']}/").json()
    assert (listed["confirmed"], listed["config_change"]) == (True, None)


def test_confirming_token_confirms_roles_that_it_shows(site):
    site.api.post(f"{PROJECT}service-accounts/", {"username": "fresh"})
    site.api.post(f"{PROJECT}members/", {"user": "fresh", "role": "ci"})
    token = issue(site, "/api/v1/service-accounts/fresh/")
    assert {"field": "roles", "before": None, "after": "ci"} in get_change(token).diff
    assert token["token"] not in str(get_change(token).diff)
    approve_config_change(get_change(token), by=site.priya)
    assert not ConfigChange.objects.pending().exists()
    assert send_report(bearer(token["token"]), site.version()).json()["manual"] is False


def test_delegate_of_delegate_cannot_review_proposal(site):
    change = get_change(issue(site))
    delegate(site.oskar, site.tom)
    delegate(site.tom, site.priya)
    with pytest.raises(NotPermitted, match="same person as the proposer"):
        approve_config_change(change, by=site.priya)
    approve_config_change(change, by=site.rashid)


def deploy_twice(scenario, **policy):
    site = build(scenario, **policy)
    site.protect()
    for _ in range(2):
        site.latest = site.version()
        site.deploy(site.submit(site.latest))
    return site


def fire(site, monitor):
    monitor.says(alert(started=timezone.now(), gatehouse_environment="production"))
    react_to_alert(Signal.objects.get().pk)
    return site.refresh(ChangeRequest.objects.get(kind="rollback"))


@shows_responsibility("create_alert_source", "receive_alerts", "open_automatic_request")
def test_request_of_unconfirmed_alert_source_counts_as_its_issuers(cached_scenario):
    site = deploy_twice(cached_scenario, rollback={"approvals": [SECURITY]})
    monitor = Monitor(cached_scenario, reaction="rollback")
    rollback = fire(site, monitor)
    with pytest.raises(SelfApproval):
        site.approve(rollback, by=site.oskar)
    approve_config_change(
        ConfigChange.objects.get(pk=monitor.source.confirmation_id), by=site.priya
    )
    assert site.approve(site.refresh(rollback), by=site.oskar).state == "queued"


@pytest.mark.parametrize(("confirms", "state"), [(False, "awaiting_approval"), (True, "queued")])
def test_alert_source_is_no_way_around_permission_to_roll_back(cached_scenario, confirms, state):
    site = deploy_twice(cached_scenario)
    monitor = Monitor(cached_scenario, reaction="rollback")
    if confirms:
        approve_config_change(ConfigChange.objects.pending().get(), by=site.priya)
    assert fire(site, monitor).state == state


def test_alert_source_that_opens_no_requests_is_confirmed(site):
    assert Monitor(site.scenario, reaction="finding").source.is_confirmed


@pytest.mark.parametrize("cause", ["rule", "threshold", "report"])
@shows_responsibility("create_rule")
def test_person_behind_monitoring_rollback_cannot_approve_it(cached_scenario, cause):
    site = deploy_twice(cached_scenario, rollback={"approvals": [SECURITY]})
    settings = {
        "name": "floor",
        "artifact": "payments-api",
        "metric": "auc",
        "reaction": "rollback",
    }
    minimum = 0.1 if cause == "threshold" else 0.9
    rule = create_rule(site.environment, RuleSpec(**settings, minimum=minimum), by=site.oskar)
    if cause != "rule":
        approve_config_change(ConfigChange.objects.pending().get(), by=site.priya)
    if cause == "threshold":
        update_rule(rule, RuleSpec(**settings, minimum=0.9), by=site.oskar)
    uploader = site.oskar if cause == "report" else site.ci
    add_evidence(site.latest, kind="metrics", stream=upload(b'{"auc": 0.5}').file, by=uploader)
    run_workers()
    rollback = site.refresh(ChangeRequest.objects.get(kind="rollback"))
    with pytest.raises(SelfApproval):
        site.approve(rollback, by=site.oskar)
    assert site.approve(rollback, by=site.sofia).state == "queued"
