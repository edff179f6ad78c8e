"""Data stored by released versions stays intact and usable after an upgrade."""

import re
import shutil
from collections import Counter
from contextlib import ExitStack
from datetime import timedelta

import pytest
from django.apps import apps
from django.conf import settings as django_settings
from django.conf.global_settings import PASSWORD_HASHERS
from django.core.files.storage import storages
from django.test import Client
from django.urls import Resolver404, resolve
from django.utils import timezone

from assurance.actions.verify_log import run_log_verification
from assurance.derived_tables import CHANGE_FACTS
from assurance.packs.build import build_evidence_pack
from assurance.packs.models import Pack
from assurance.packs.request import request_pack
from assurance.packs.scope import PackMode, PackScope
from assurance.saved_views.models import SavedView
from audit.doctor.checks import run_doctor_checks
from audit.integrity.models import VerificationRun
from audit.integrity.verification import verify_log
from audit.models import Event
from audit.sequencer.batch import sequence_batch
from audit.signer.database import connect
from audit.signer.keys import KeyFile
from audit.signer.signing import Signer
from audit.verify import gatehouse_verify as verifier
from catalog.models import ApiToken, ConfigChange, Confirmable, Environment, User
from deployments.targets.obstacles import forecast_not_applied
from devkit.foreground import deploy_and_wait
from portal.celery import app as celery
from releases.actions.reevaluate import reevaluate
from releases.actions.review_emergency import review_emergency
from releases.actions.unpin import unpin_environment
from releases.evidence.storage import open_evidence_file
from releases.models import ChangeRequest, Evidence, GateResult, LiftedBlock, Review
from releases.states import OPEN_STATES
from tests.assurance.change_report.report import read_rows, run_check
from tests.deployments.delivery.scenario import observe
from tests.e2e.api_client import ApiClient
from tests.support.api_clients import create_api_client
from tests.support.cluster import SandboxProcess
from tests.support.database import server
from tests.support.suites import DRILL_ONLY
from tests.support.wait import wait_for
from tests.upgrades import rolling_scenario as rolling
from tests.upgrades.previous_release import run_previous_release
from tests.upgrades.released import PREVIOUS, RELEASED
from tests.upgrades.schema_changes import find_breaking_changes

# Migrating in both directions takes minutes beside other test processes.
pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

PASSWORD = "gatehouse-demo"
MAX_VISITS_PER_VIEW = 2
LINK = re.compile(r'href="(/[^"#]*)')
SKIPPED_PREFIXES = ("/accounts/logout/", "/static/", "/api/")

older_releases_in_drills = pytest.mark.parametrize(
    "stored",
    [pytest.param(item, marks=[] if item == PREVIOUS else DRILL_ONLY) for item in RELEASED],
    indirect=True,
)


def signed_in(username):
    client = Client()
    client.force_login(
        User.objects.get(username=username), "django.contrib.auth.backends.ModelBackend"
    )
    return client


@pytest.mark.parametrize("stored", [PREVIOUS], indirect=True)
def test_migrations_keep_previous_release_running(stored, migrated):
    assert find_breaking_changes(stored, migrated) == []


@pytest.mark.parametrize("stored", [PREVIOUS], indirect=True)
def test_incompatible_migrations_are_detected(stored, migrated):
    broken = migrated.copy(f"{stored.database}_broken")
    with server().superuser(broken.database) as superuser:
        superuser.execute("""ALTER TABLE releases_reportrun ADD required integer DEFAULT 1 NOT NULL;
        ALTER TABLE releases_reportrun ALTER required DROP DEFAULT;
        ALTER TABLE catalog_project RENAME description TO summary;
        ALTER TABLE catalog_team ADD CONSTRAINT short_name CHECK (length(name) < 90);
        CREATE TABLE newer (identity_id bigint REFERENCES catalog_identity)""")
    found = " ".join(find_breaking_changes(stored, broken))
    broken.drop()
    for name in ("reportrun.required", "project.description", "short_name", "newer_identity_id"):
        assert name in found


@pytest.mark.parametrize("stored", [PREVIOUS], indirect=True)
def test_previous_release_serves_beside_current_code(opened, tmp_path):
    with run_previous_release(opened, tmp_path) as previous, ExitStack() as stack:
        admin, tom, priya = (
            ApiClient(previous.url, rolling.issue_token(name)) for name in ("admin", "tom", "priya")
        )
        for client in (admin, tom, priya):
            stack.enter_context(client.http)
        rolling.create_project(admin)
        path = rolling.submit_change(tom)
        rolling.approve_in_both(path, old=priya, new=rolling.connect_to_current("sofia"))
        rolling.wait_for_state(tom, path, "deploying")
        [deployment] = admin.get("deployments/", project="rolling")["results"]
        priya.post(f"deployments/{deployment['id']}/attest/", {"result": "succeeded"}, status=200)
        rolling.wait_for_state(tom, path, "deployed")
        report = rolling.connect_to_current("admin").get("/api/v1/audit/change-report/").json()
        assert report["results"][0]["project"] == "rolling"
        assert {row["reconstructed"] for row in report["results"] if row["deployment"]} == {False}
        rolling.change_members_beside_on_call(old=admin, new=rolling.connect_to_current("admin"))
        rolling.use_new_features(rolling.connect_to_current("admin"))
        session = signed_in("admin").session.session_key
        start = (
            "/",
            "/audit/?actors=all",
            "/projects/rolling/",
            "/service-accounts/ci-rolling/",
            f"/{path}",
        )
        statuses = previous.crawl(session, *start)
        later_runs = VerificationRun.objects.filter(started_at__gte=timezone.now())
        celery.send_task("audit.verify")
        assert wait_for(later_runs.first, 120).findings == []

    assert {url: status for url, status in statuses.items() if status not in {200, 302}} == {}
    assert len(statuses) > 50
    assert "Traceback" not in previous.log.read_text()
    assert signed_in("tom").get("/projects/rolling/").status_code == 200
    run = run_log_verification()
    assert (run.ok, run.findings) == (True, [])


@pytest.mark.drill
def test_doctor_reconciliation_and_verification_pass_after_upgrade(upgraded):
    # The test server runs without fsync, which the durability check reports.
    failed = [
        finding
        for finding in run_doctor_checks()
        if not finding.ok and finding.name != "durability"
    ]
    assert failed == []
    run = run_log_verification()
    assert (run.ok, run.findings) == (True, [])
    assert run.checkpoints > 1


@pytest.fixture
def seal(upgraded, settings, tmp_path):
    """Return a function that sequences and signs new events in a copy of the stored log files."""
    home = shutil.copytree(upgraded.home, tmp_path / "home")
    settings.LOG_ROOT = home / "log"
    signer = Signer(home / "log", home / "signer/state.json", KeyFile(home / "signer/key"))

    def seal():
        with connect(server().url("gatehouse_sequencer", upgraded.database)) as sequencer:
            assert sequence_batch(sequencer, 100)
        with connect(django_settings.DATABASE_SIGNER_URL) as database:
            assert signer.step(database)

    return seal


def test_log_continues_with_stored_keys_and_signer_state(seal):
    before = verify_log().size
    run_log_verification()
    seal()
    after = verify_log()
    assert (after.findings, after.size > before) == ([], True)


def test_pending_approvals_stay_valid_after_upgrade(upgraded):
    def snapshot(number):
        request = ChangeRequest.objects.get(pk=number)
        decision = {
            "state": request.state,
            "digest": request.statement.digest,
            "approvals": set(request.approvals.filter(voided_at=None).values_list("pk", flat=True)),
        }
        if upgraded.version == "5b7fbe4":
            del decision["state"]  # later rules supersede or block some of its requests
        if upgraded.version in {"5b7fbe4", "fa761d8", "99c30c40", "b2e28b56"}:
            return decision  # the rules for who may approve have changed since these releases
        return decision | {
            "waiting_for": set(request.waiting_for),
            "eligible": {
                (rule["name"], user["username"])
                for rule in request.rules
                for user in rule["eligible"]
            },
        }

    requests = ChangeRequest.objects.filter(state__in=OPEN_STATES).exclude(statement=None)
    before = {request.pk: snapshot(request.pk) for request in requests}
    assert sum(len(stored["approvals"]) for stored in before.values()) > 5
    for number, stored in before.items():
        reevaluate(number, by=User.objects.get(username="admin"))
        assert snapshot(number) == stored, number


@pytest.mark.parametrize(
    "stored", ["fa761d8", "99c30c40", "b2e28b56", "cf89bf17", "6e406d10"], indirect=True
)
def test_reevaluation_keeps_states_and_waivers_and_blocks_nothing_again(upgraded):
    pending = ChangeRequest.objects.filter(state__in=["awaiting_approval", "blocked"])
    waived = GateResult.objects.filter(change_request__in=pending, outcome="waived")

    def snapshot():
        return (
            set(pending.values_list("number", "state", "state_since", "statement")),
            set(waived.values_list("change_request", "name", "waiver")),
            Event.objects.filter(
                type__in=["releases.blocked", "releases.approvals_voided"]
            ).count(),
        )

    before = snapshot()
    assert waived.exists() and pending.filter(state="blocked").exists()
    for number, *_ in before[0]:
        reevaluate(number, by=User.objects.get(username="admin"))
    assert snapshot() == before


@pytest.mark.parametrize("stored", ["99c30c40"], indirect=True)
def test_stored_credentials_are_confirmed_after_upgrade(upgraded):
    token = ApiToken.objects.get(name="After protection")
    assert Environment.objects.protected().filter(project__slug="payments").exists()
    assert token.is_confirmed
    for model in apps.get_models():
        if issubclass(model, Confirmable):
            assert not model._default_manager.exclude(confirmation_ids=[]).exists(), model


@pytest.mark.parametrize("stored", ["99c30c40", "b2e28b56", "cf89bf17", "6e406d10"], indirect=True)
def test_stored_quarantine_removal_and_validation_count_as_lifted_blocks(upgraded):
    blocks = set(LiftedBlock.objects.values_list("kind", "lifted_by__username"))
    assert blocks >= {("objection", "priya"), ("validation", "viktor")}


@pytest.mark.parametrize("stored", ["99c30c40", "b2e28b56", "cf89bf17", "6e406d10"], indirect=True)
def test_pending_configuration_change_can_be_approved_after_upgrade(upgraded):
    change = ConfigChange.objects.pending().get(
        project__slug="payments", proposed_by__username="admin"
    )
    response = create_api_client(User.objects.get(username="oskar")).post(
        f"/api/v1/config-changes/{change.pk}/approve/"
    )
    assert response.status_code == 200, response.content
    assert not Environment.objects.get(project__slug="payments", name="production").protected


@pytest.mark.parametrize("stored", ["b2e28b56", "cf89bf17", "6e406d10"], indirect=True)
def test_unconfirmed_token_waits_for_its_confirmation_after_upgrade(upgraded):
    tokens = ApiToken.objects.filter(name="After protection")
    assert not tokens.get().is_confirmed
    change = ConfigChange.objects.pending().get(proposed_by__username="oskar")
    response = create_api_client(User.objects.get(username="admin")).post(
        f"/api/v1/config-changes/{change.pk}/approve/"
    )
    assert response.status_code == 200, response.content
    assert tokens.get().is_confirmed


@pytest.fixture
def cluster(upgraded, settings, tmp_path):
    """The sandbox cluster, restored with its deployed workloads."""
    state = ["--state", str(upgraded.home / "cluster.json")]
    sandbox = SandboxProcess.start(tmp_path / "cluster.log", 0, *state)
    settings.KUBERNETES_CREDENTIALS_DIR = str(upgraded.connect_cluster(sandbox.url))
    yield sandbox
    sandbox.stop()


@pytest.mark.parametrize("stored", ["cf89bf17"], indirect=True)
def test_workload_with_another_model_than_the_recorded_one_gets_a_finding(upgraded, cluster):
    (finding,) = [row for row in observe() if row.place.endswith("MODEL_URI")]
    assert "names models:/churn/1" in finding.sentence
    assert "The approved version is churn 2" in finding.sentence


@pytest.mark.parametrize("stored", ["cf89bf17"], indirect=True)
def test_target_that_relied_on_the_alias_needs_no_listing(upgraded):
    request = ChangeRequest.objects.open().get(project__slug="churn", environment__name="staging")
    versions = list(request.release.artifact_versions.select_related("artifact"))
    assert "churn 3" in map(str, versions)
    assert forecast_not_applied(versions, request.environment, None) == {}


@older_releases_in_drills
@pytest.mark.parametrize("kind", ["promotion", "emergency"])
def test_request_awaiting_last_approval_deploys_after_upgrade(upgraded, cluster, kind):
    waiting = ChangeRequest.objects.filter(kind=kind, state="awaiting_approval")
    request = waiting.get(environment__name="production", project__slug="payments")
    before = request.approvals.count()
    signed = {"statement_digest": request.statement.digest, "comment": "Read it."}
    response = create_api_client(User.objects.get(username="priya")).post(
        f"/api/v1/change-requests/{request.number}/approve/", signed
    )
    assert response.status_code == 200, response.content
    assert request.approvals.filter(voided_at=None).count() == before + 1
    deploy_and_wait(request.number, worker="worker")
    request.refresh_from_db()
    assert request.state == "deployed"


@older_releases_in_drills
def test_scheduled_request_deploys_on_time_after_upgrade(upgraded, cluster, monkeypatch):
    request = ChangeRequest.objects.get(state="scheduled", reason="After the audit.")
    if (
        upgraded.version != "5b7fbe4"
    ):  # in later versions, rollbacks pin and emergency changes need a review
        reviews = Review.objects.filter(change_request__project=request.project)
        for number in reviews.values_list("change_request", flat=True):
            reviewer = User.objects.get(username="rashid")
            review_emergency(number, outcome="accepted", notes="As planned.", by=reviewer)
        unpin_environment(
            request.environment, reason="Fixed.", by=User.objects.get(username="priya")
        )
    now = timezone.now
    offset = request.not_before + timedelta(minutes=1) - now()
    monkeypatch.setattr(timezone, "now", lambda: now() + offset)
    reevaluate(request.number, by=User.objects.get(username="admin"))
    deploy_and_wait(request.number, worker="worker")
    request.refresh_from_db()
    assert request.state == "deployed"


def test_every_closed_request_has_an_original_or_reconstructed_record(upgraded):
    predates_records = RELEASED.index(upgraded.version) < RELEASED.index("6e406d10")
    closed = ChangeRequest.objects.exclude(state__in=OPEN_STATES)

    CHANGE_FACTS.refresh(CHANGE_FACTS.get_stale_keys())

    assert set(closed.values_list("record__is_reconstructed", flat=True)) == {predates_records}
    rows = [row for row in read_rows() if row.approvers]
    assert "yes" in {row.independent for row in rows}
    assert [row for row in rows if row.independent == "no"] == []
    assert run_check("policies-activated-by-others").cases


@pytest.mark.parametrize("stored", ["6e406d10"], indirect=True)
def test_waiting_deployment_accepts_its_result_after_upgrade(upgraded):
    request = ChangeRequest.objects.get(project__slug="ledger", state="deploying")
    client = create_api_client(User.objects.get(username="priya"))
    [deployment] = client.get("/api/v1/deployments/?project=ledger&state=waiting").json()["results"]
    response = client.post(
        f"/api/v1/deployments/{deployment['id']}/attest/", {"result": "succeeded"}
    )
    assert response.status_code == 200, response.content
    deploy_and_wait(request.number, worker="worker")
    request.refresh_from_db()
    assert request.state == "deployed"


def test_evidence_files_are_readable_after_upgrade(upgraded):
    digests = set(Evidence.objects.filter(is_kept=True).values_list("sha256", flat=True))
    assert digests
    for sha256 in digests:
        with open_evidence_file(sha256) as file:
            assert file.read(1)


def test_old_pack_verifies_with_current_verifier(upgraded, capsys):
    pack = Pack.objects.get()
    path = storages["packs"].path(pack.stored_name)
    key = (upgraded.home / "log" / "log.vkey").read_text().strip()
    assert verifier.main([path, "--log-key", key, "--jobs", "1"]) == verifier.VERIFIED, (
        capsys.readouterr().out
    )
    downloaded = signed_in("audrey").get(f"/audit/packs/{pack.pk}/file/")
    assert b"".join(downloaded.streaming_content)[:2] == b"PK"
    downloaded.close()


@older_releases_in_drills
def test_new_full_pack_verifies_after_upgrade(seal, settings, capsys):
    """The pack covers rollbacks, emergency changes, models and invalidated approvals."""
    settings.WITNESS_POLICY_FILE = ""
    pack = request_pack(PackScope(mode=PackMode.FULL), by=User.objects.get(username="admin"))
    seal()
    built = build_evidence_pack(pack.pk, worker="worker")
    assert built.state == "ready", built.reason
    path = storages["packs"].path(built.stored_name)
    status = verifier.main([path, "--jobs", "1"])
    assert status == verifier.VERIFIED, capsys.readouterr().out


def test_saved_view_keeps_its_filter_after_upgrade(upgraded):
    view = SavedView.objects.get()
    page = signed_in("audrey").get("/audit/?actors=all", follow=True)
    url = next(link for link in links_of(page) if view.query in link)
    page = signed_in("audrey").get(url)
    assert page.status_code == 200
    assert "emergency" in page.content.decode()


def test_existing_passwords_work_after_upgrade(upgraded, settings):
    settings.PASSWORD_HASHERS = PASSWORD_HASHERS
    assert User.objects.get(username="tom").check_password(PASSWORD)


def links_of(page):
    return [link.replace("&amp;", "&") for link in LINK.findall(page.content.decode())]


@older_releases_in_drills
def test_every_linked_page_opens_after_upgrade(upgraded):
    client, visits, waiting, failures = signed_in("admin"), Counter(), ["/"], []
    queued = set(waiting)
    while waiting:
        url = waiting.pop()
        page = client.get(url)
        if page.status_code not in {200, 302}:
            failures.append((page.status_code, url))
        if page.streaming:
            page.close()
            continue
        for link in links_of(page):
            try:
                kind = resolve(link.partition("?")[0]).view_name
            except Resolver404:
                kind = ""
            if (
                link in queued
                or link.startswith(SKIPPED_PREFIXES)
                or visits[kind] >= MAX_VISITS_PER_VIEW
            ):
                continue
            queued.add(link)
            visits[kind] += 1
            waiting.append(link)
    assert failures == []
    assert len(visits) > 60
