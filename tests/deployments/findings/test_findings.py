"""Findings about the live state: detection, display, remediation and automatic resolution."""

from dataclasses import replace
from datetime import timedelta

import pytest
from django.test import Client
from django.utils import timezone

from audit.models import Event
from catalog.errors import AlreadyExists, InvalidInput, InvalidState, NotPermitted
from catalog.models import ArtifactVersion
from deployments.actions.accept_finding import accept_finding
from deployments.actions.claim import claim_deployment
from deployments.actions.record_live_state import record_live_state
from deployments.findings import sync
from deployments.findings.pending import ProblemGracePeriodTracker
from deployments.findings.registry import get_finding_kinds
from deployments.findings.remediation import adopt_live_state, revert_drift
from deployments.models import Deployment, Target
from deployments.observation.cache import NamespaceObservation, ObservationResult
from deployments.observation.namespace_watch import WatchIntervals
from deployments.observation.objects import ObservedImage, ObservedWorkload, WorkloadSpecImage
from deployments.runner.dry_run import dry_run
from deployments.runner.watcher import WatcherProcess, acquire_leadership
from models_registry.models import Finding
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.diff import build_diff_rows
from portal.inbox.query import count_pending_tasks
from tests import factories
from tests.deployments.scenario import run
from tests.support.api_clients import create_api_client
from tests.support.wait import wait_for

OTHER = f"sha256:{'e' * 64}"
DRIFTED_IMAGE = f"registry.example.com/payments-api@{OTHER}"


class SimulatedWatcher:
    """Feeds simulated watcher observations of staging into the live state."""

    def __init__(self, scenario):
        self.scenario = scenario
        self.waiting, self.after_deployment = ProblemGracePeriodTracker(), None

    @property
    def target(self):
        return self.scenario.staging.target

    def see(self, *images, specified=None, later=0, short=False, replicas=True, workloads=True):
        """Record these images as running in api/app and return the unresolved findings.

        ``later`` is the number of seconds since the previous observation.
        """
        self.waiting.since = {
            key: since - timedelta(seconds=later) for key, since in self.waiting.since.items()
        }
        image = images[0].image if images else ""
        specified = specified or WorkloadSpecImage(
            "Deployment", "api", "app", image, image.rpartition("@")[2]
        )
        workload = ObservedWorkload(
            "Deployment", "api", (specified,), is_degraded=short, is_stopped=not replicas
        )
        observation = NamespaceObservation(
            tuple(sorted(images)),
            (workload,) if workloads else (),
            after_deployment=self.after_deployment,
        )
        record_live_state(self.target, ObservationResult(observation), self.waiting)
        return list(Finding.objects.unsettled().order_by("pk"))


def image(digest, reference="", container="app", workload="api"):
    reference = reference or f"registry.example.com/payments-api@{digest}"
    return ObservedImage("Deployment", workload, container, reference, digest)


@pytest.fixture
def version(before):
    """The version that was approved and deployed to staging."""
    return before


@pytest.fixture
def watched(deployed):
    return SimulatedWatcher(deployed)


def drifted_spec(digest=OTHER):
    reference = f"registry.example.com/payments-api@{digest}"
    return WorkloadSpecImage(
        "Deployment", "api", "app", reference, digest, "kubectl-set", timezone.now()
    )


def kinds(findings):
    return [finding.kind for finding in findings]


def test_approved_state_has_no_finding(watched, version):
    assert watched.see(image(version.digest), later=100) == []


def test_drift_is_detected_before_first_pod_starts(watched, version):
    (finding,) = watched.see(image(version.digest), specified=drifted_spec())
    assert finding.kind == "changed_by_hand"
    assert finding.sentence.startswith("api/app was changed to ")
    assert " by kubectl-set at " in finding.sentence
    assert finding.owner == factories.person("priya")
    assert [finding] == watched.see(image(OTHER), specified=drifted_spec(), later=60)
    assert watched.see(image(version.digest)) == []
    finding.refresh_from_db()
    assert (finding.state, finding.comment) == ("settled", "The problem is no longer detected.")
    events = Event.objects.filter(stream=watched.scenario.staging.audit_stream).order_by("id")
    types = [event.type for event in events if "found" in event.type or "finding" in event.type]
    assert types == ["deployments.found", "deployments.finding_closed"]


def test_observation_from_before_the_last_deployment_shows_no_drift(watched, version):
    watched.after_deployment = -1
    assert watched.see(image(version.digest), specified=drifted_spec()) == []


def test_project_page_shows_in_sync_only_when_observed(watched, version, client):
    client.force_login(factories.person("priya"))

    def page():
        return client.get("/projects/payments/").content.decode()

    assert "In sync" not in page()  # not observed yet
    acquire_leadership("a watcher")
    watched.see(image(version.digest))
    assert "In sync" in page()
    assert "In sync" in client.get("/dashboard/").content.decode()
    (finding,) = watched.see(image(version.digest), specified=drifted_spec())
    update = client.get("/projects/payments/environments/staging/seen/").content.decode()
    assert 'id="health-summary"' in update
    assert "Review drift" in update
    assert "In sync" not in page()
    assert f'href="/findings/{finding.pk}/"' in page()
    watched.see(image(version.digest))
    assert "In sync" in page()
    record_live_state(
        watched.target, ObservationResult(None, "The cluster is away."), watched.waiting
    )
    assert "In sync" not in page()
    assert "The cluster is away." in page()


def test_batch_limit_does_not_delay_drift_detection(watched, version, monkeypatch):
    monkeypatch.setattr(sync, "MAX_FINDINGS_PER_SYNC", 2)
    unbound_images = [image(OTHER, workload=f"stranger-{number}") for number in range(4)]
    images = [image(version.digest), *unbound_images]
    assert watched.see(*images) == []
    assert kinds(watched.see(*images, later=60)) == ["unbound"] * 2
    assert watched.waiting.next_check_at <= timezone.now()
    assert "changed_by_hand" in kinds(watched.see(*images, specified=drifted_spec()))
    assert len(watched.see(*images, specified=drifted_spec())) == 5
    assert watched.waiting.next_check_at is None


def test_new_drift_opens_new_finding(watched, version):
    (first,) = watched.see(image(version.digest), specified=drifted_spec())
    (second,) = watched.see(image(version.digest), specified=drifted_spec(f"sha256:{'d' * 64}"))
    assert first.pk != second.pk


def test_unapproved_pods_open_finding_after_grace_period(watched, version):
    unapproved = image(OTHER)
    specified = WorkloadSpecImage("Deployment", "api", "app", "", version.digest)
    assert watched.see(image(version.digest), unapproved, specified=specified) == []
    (finding,) = watched.see(image(version.digest), unapproved, specified=specified, later=11)
    assert finding.kind == "not_approved"


def test_moved_tag_has_its_own_finding_kind(watched, version):
    moved = image(OTHER, f"registry.example.com/payments-api:{version.version}")
    (finding,) = watched.see(moved)
    assert finding.kind == "moved_tag"


def test_rollout_between_tags_is_not_moved_tag(watched, version):
    repository = "registry.example.com/payments-api"
    old_pod = image(f"sha256:{'d' * 64}", f"{repository}:hotfix-1")
    specified = drifted_spec()
    (finding,) = watched.see(old_pod, image(OTHER, f"{repository}:hotfix-2"), specified=specified)
    assert finding.kind == "changed_by_hand"


@pytest.mark.parametrize(
    ("observation", "expected"),
    [
        ({"workloads": False}, "does not exist in the cluster"),
        ({"replicas": False}, "scaled to zero"),
        ({}, "no pod is running it"),
    ],
)
def test_missing_approved_workload_opens_finding(watched, observation, expected):
    assert watched.see(**observation) == []
    (finding,) = watched.see(**observation, later=31)
    assert finding.kind == "not_running"
    assert expected in finding.sentence


def test_unbound_container_opens_finding_unless_allowed_sidecar(watched, version):
    proxy = image(OTHER, "mirror.example.com/istio/proxyv2:1.27", container="istio-proxy")
    unbound = image(OTHER, "example.com/miner:1", workload="cache", container="x")
    watched.see(image(version.digest), proxy, unbound)
    findings = watched.see(image(version.digest), proxy, unbound, later=11)
    assert {(finding.kind, finding.place) for finding in findings} == {
        ("unbound", "Deployment cache"),
        ("unbound", "api/istio-proxy"),
    }
    watched.scenario.on_cluster(
        watched.target.cluster.server,
        sidecars="mirror.example.com/istio/proxyv2, example.com/other",
    )
    watched.scenario.staging.refresh_from_db()
    assert [finding.place for finding in watched.see(image(version.digest), proxy, unbound)] == [
        "Deployment cache"
    ]


def test_pod_with_the_image_of_a_chart_test_is_reported_only_if_it_keeps_running(watched, version):
    request = Deployment.objects.get().change_request
    type(request).objects.filter(pk=request.pk).update(dry_run={"diff": {"test_images": ["curl"]}})
    running = (
        image(version.digest),
        ObservedImage("Pod", "smoke", "app", "curl", OTHER),
        ObservedImage("Pod", "other", "app", "curl:2", OTHER),
        ObservedImage("Deployment", "permanent", "app", "curl", OTHER),
    )
    watched.see(*running)
    reported = {finding.place for finding in watched.see(*running, later=300)}
    assert reported == {"Pod other", "Deployment permanent"}
    assert watched.see(*running, later=301)[-1].place == "Pod smoke"


def test_known_sidecar_is_allowed_only_if_injected_into_a_bound_workload(watched, version):
    injected = image(OTHER, "istio/proxyv2:1.27", container="istio-proxy")
    alone = image(OTHER, "istio/proxyv2:1.27", container="istio-proxy", workload="gateway")
    watched.see(image(version.digest), injected, alone)
    findings = watched.see(image(version.digest), injected, alone, later=11)
    assert [finding.place for finding in findings] == ["Deployment gateway"]


def test_degraded_workload_opens_finding_after_a_minute(watched, version):
    assert watched.see(image(version.digest), short=True) == []
    (finding,) = watched.see(image(version.digest), short=True, later=61)
    assert finding.kind == "degraded"


def test_no_findings_open_during_deployment(watched, version):
    request = watched.scenario.request(watched.scenario.version())
    assert claim_deployment(request.number, worker="one")
    assert watched.see(image(version.digest), specified=drifted_spec()) == []


def test_image_that_the_running_deployment_does_not_explain_is_reported(watched, version):
    new = watched.scenario.version()
    assert claim_deployment(watched.scenario.request(new).number, worker="one")
    for later in (0, 60):
        assert watched.see(image(version.digest), image(new.digest), later=later) == []
    assert watched.see(image(OTHER)) == []
    for _ in range(3):
        assert [finding.kind for finding in watched.see(image(OTHER), later=60)] == ["not_approved"]


def test_accepted_finding_reopens_when_acceptance_expires(watched, version):
    (finding,) = watched.see(image(version.digest), specified=drifted_spec())
    until = timezone.now() + timedelta(hours=1)
    accepted = accept_finding(finding, reason="A test.", until=until, by=factories.person("priya"))
    assert accepted.state == "accepted"
    assert [finding.state for finding in watched.see(image(OTHER), specified=drifted_spec())] == [
        "accepted"
    ]
    Finding.objects.update(accepted_until=timezone.now())
    assert [finding.state for finding in watched.see(image(OTHER), specified=drifted_spec())] == [
        "open"
    ]


def test_accepting_requires_permission_reason_and_open_finding(watched, version):
    (finding,) = watched.see(image(version.digest), specified=drifted_spec())
    with pytest.raises(NotPermitted):
        accept_finding(finding, reason="Why not.", by=factories.person("vera"))
    with pytest.raises(InvalidInput):
        accept_finding(finding, reason=" ", by=factories.person("priya"))
    past = timezone.now() - timedelta(seconds=1)
    with pytest.raises(InvalidInput):
        accept_finding(finding, reason="x", until=past, by=factories.person("priya"))
    watched.see(image(version.digest))
    with pytest.raises(InvalidState):
        accept_finding(finding, reason="Late.", by=factories.person("priya"))


def test_revert_drift_submits_rollback_request(watched, version, api):
    api.kubectl_apply("api", DRIFTED_IMAGE, manager="kubectl-set")
    (finding,) = watched.see(image(version.digest), specified=drifted_spec())
    priya = factories.person("priya")
    request = revert_drift(finding, reason="Nobody asked for it.", by=priya)
    assert (request.kind, request.release.items.get().artifact_version) == ("rollback", version)
    (row,) = build_diff_rows(
        ChangeRequestDetail.load(request.number, priya)
    )  # approvers see the drift
    assert (row.change, row.note) == ("changed", finding.sentence)
    assert (row.old_detail, row.old) == ("Unapproved version", OTHER)
    with pytest.raises(AlreadyExists):
        revert_drift(finding, reason="Me too.", by=factories.admin())
    dry_run(request.number)
    request.refresh_from_db()
    assert run(request).state == "succeeded"
    assert api.digests() == {version.digest}
    assert watched.see(image(version.digest)) == []
    with pytest.raises(InvalidState):
        revert_drift(finding, reason="Again.", by=priya)


def test_adopt_live_state_submits_request_for_running_image(watched, version):
    (finding,) = watched.see(image(OTHER), specified=drifted_spec())
    request = adopt_live_state(finding, reason="It mends the outage.", by=factories.admin())
    adopted = request.release.items.get().artifact_version
    assert (request.kind, adopted.digest) == ("promotion", OTHER)
    assert adopted == ArtifactVersion.objects.get(digest=OTHER)
    with pytest.raises(NotPermitted):
        adopt_live_state(finding, reason="x", by=factories.person("vera"))


def test_adopting_for_a_helm_target_keeps_the_chart(watched, version):
    scenario = watched.scenario
    chart = scenario.version("shop-chart", kind="chart", uri="oci://registry.example.com/shop")
    assert run(scenario.request(scenario.version(), chart)).state == "succeeded"
    (finding,) = watched.see(image(OTHER), specified=drifted_spec())
    Target.objects.update(executor="helm")
    request = adopt_live_state(finding, reason="It mends the outage.", by=factories.admin())
    digests = request.release.artifact_versions.values_list("digest", flat=True)
    assert set(digests) == {OTHER, chart.digest}


def test_findings_api_lists_and_filters_by_visibility_and_kind(watched, version):
    (finding,) = watched.see(image(version.digest), specified=drifted_spec())
    vera = create_api_client(factories.person("vera"))
    (row,) = vera.get("/api/v1/findings/?state=open&project=payments&kind=changed_by_hand").json()[
        "results"
    ]
    assert (row["id"], row["environment"], row["severity"]) == (finding.pk, "staging", "high")
    assert vera.get("/api/v1/findings/?kind=unbound").json()["results"] == []
    assert (
        create_api_client(factories.person("olga")).get("/api/v1/findings/").json()["results"] == []
    )
    environment = vera.get("/api/v1/projects/payments/environments/staging/").json()
    assert [finding["id"] for finding in environment["findings"]] == [finding.pk]
    assert environment["observed"]["images"][0]["approved_by"]


def test_adopt_form_warns_user_who_cannot_register_images(watched, version, client):
    (finding,) = watched.see(image(version.digest), specified=drifted_spec())
    factories.member("olga", watched.scenario.project, "operator")
    pages = []
    for username in ("olga", "priya"):
        client.force_login(factories.person(username))
        pages.append(client.get(f"/findings/{finding.pk}/").content.decode())
    assert ["do not have permission to register images" in page for page in pages] == [True, False]
    assert all("Adopt live state" in page for page in pages)


def test_page_compares_the_approved_and_the_running_version(watched, version, client):
    (finding,) = watched.see(image(version.digest), specified=drifted_spec())
    client.force_login(factories.person("priya"))
    page = client.get(f"/findings/{finding.pk}/")
    comparison, deployed = page.context["comparison"], Deployment.objects.get().change_request
    assert (comparison.deployment, comparison.deployment.version_id) == (deployed, version.pk)
    assert comparison.deployment.approver_names == [
        approval.person.display_name for approval in deployed.approvals.order_by("pk")
    ]
    approved, _, running = page.text.partition('id="running-title"')
    assert version.digest in approved
    assert f'title="{OTHER}"' in running
    assert comparison.changed_by == finding.facts["by"]
    assert page.text.count('class="gh-dialog-approvers"') == 3
    menu = page.text.partition('class="gh-menu"')[2].partition("</details>")[0]
    actions = ("Revert drift", "Adopt live state", "Accept risk")
    assert [action in menu for action in actions] == [False, True, True]


def test_deployer_can_assign_an_unresolved_finding_to_themselves(watched, version, client):
    (finding,) = watched.see(image(version.digest), specified=drifted_spec())
    url, olga = (
        f"/findings/{finding.pk}/",
        factories.member("olga", watched.scenario.project, "operator"),
    )
    client.force_login(factories.person("vera"))
    assert "Assign to me" not in client.get(url).text
    assert client.post(f"{url}assign/").status_code == 403
    client.force_login(olga)
    assert "Assign to me" in client.get(url).text
    for _ in range(2):
        page = client.post(f"{url}assign/", follow=True).text
    finding.refresh_from_db()
    assert (finding.owner, finding.state, "Assign to me" in page) == (olga, "open", False)
    assert page.count("became the assignee") == 1
    watched.see(image(version.digest))
    assert client.post(f"{url}assign/").status_code == 409


def test_environment_page_lists_each_artifact_once_with_its_live_status(watched, version, client):
    def get_rows():
        page = client.get("/projects/payments/environments/staging/")
        assert "Remove binding" not in page.text
        return [(row.digest, row.status) for row in page.context["artifacts"]]

    client.force_login(factories.admin())
    assert get_rows() == [(version.digest, "not_seen")]
    acquire_leadership("a watcher")
    watched.see(image(version.digest))
    assert get_rows() == [(version.digest, "as_approved")]
    watched.see(image(OTHER), specified=drifted_spec())
    assert get_rows() == [(version.digest, "drifted"), (OTHER, "not_approved")]
    settings = client.get("/projects/payments/environments/staging/settings/target/")
    assert "Remove binding" in settings.text


def test_finding_appears_in_operator_inbox_and_on_pages(watched, version):
    before = count_pending_tasks(factories.person("priya"))
    (finding,) = watched.see(image(version.digest), specified=drifted_spec())
    assert count_pending_tasks(factories.person("priya")) == before + 1
    browser = Client()
    browser.force_login(factories.person("priya"))
    for path in ("/", "/projects/payments/environments/staging/", f"/findings/{finding.pk}/"):
        page = browser.get(path)
        assert page.status_code == 200
        assert "Drift detected" in page.content.decode()
    response = browser.post(f"/findings/{finding.pk}/accept/", {"reason": "Known."})
    assert response.status_code == 302
    assert count_pending_tasks(factories.person("priya")) == before


def test_watcher_detects_drift_from_a_watch_event(watched, version, api):
    """The next full list is ten minutes away."""
    watcher = WatcherProcess(intervals=WatchIntervals(watch=2))
    try:
        wait_for(
            lambda: watcher.run_once() or all(e.last_recorded for e in watcher._watched.values())
        )
        api.kubectl_apply("api", DRIFTED_IMAGE, manager="kubectl-set")
        wait_for(lambda: watcher.run_once() or Finding.objects.open().exists(), every=0.02)
        assert kinds(Finding.objects.open()) == ["changed_by_hand"]
    finally:
        watcher.stop_watches()


def test_every_kind_describes_its_resolution():
    assert len(get_finding_kinds()) >= 6
    for kind in get_finding_kinds().values():
        assert kind.title
        assert kind.resolution.startswith("Resolved when")


def test_unknown_digest_opens_no_finding(watched, version):
    unclear = replace(image(version.digest), digest="")
    watched.see(unclear)
    assert watched.see(unclear, later=100) == []


def test_finding_page_shows_only_its_own_history(watched, version, client):
    watched.see(image(version.digest), specified=drifted_spec(f"sha256:{'d' * 64}"))
    watched.see(image(version.digest))
    (finding,) = watched.see(image(version.digest), specified=drifted_spec())
    accept_finding(finding, reason="Until Monday.", by=factories.person("priya"))
    watched.see(image(version.digest))
    client.force_login(factories.person("vera"))
    opened, accepted, _closed = client.get(f"/findings/{finding.pk}/").context["entries"]
    assert OTHER in opened.sentence
    assert "accepted" in accepted.sentence
