"""What runs otherwise than approved is found at once, told to those who operate it, and closes by itself."""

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
from deployments.findings.pending import PendingProblems
from deployments.findings.registry import get_finding_kinds
from deployments.findings.remediation import adopt_live_state, revert_drift
from deployments.observation.cache import Observation, ObservationResult
from deployments.observation.namespace_watch import WatchIntervals
from deployments.observation.objects import ObservedImage, ObservedWorkload, SpecifiedImage
from deployments.runner.dry_run import dry_run
from deployments.runner.watcher import WatcherProcess, acquire_leadership
from models_registry.models import Finding
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.diff import build_diff_rows
from portal.inbox.query import count_pending_tasks
from tests import factories
from tests.deployments.scenario import run
from tests.support.api_clients import client_of
from tests.support.wait import wait_for

OTHER = f"sha256:{'e' * 64}"
HAND = f"registry.example.com/payments-api@{OTHER}"


class Place:
    """staging, where a version of payments-api was put, and what a watcher would say of it."""

    def __init__(self, ground):
        self.ground = ground
        self.waiting = PendingProblems()

    @property
    def target(self):
        return self.ground.staging.target

    def see(self, *images, specified=None, later=0, short=False, replicas=True, workloads=True):
        """Let the watcher have seen these images in api/app; ``later``: seconds that have passed since."""
        self.waiting.since = {
            key: since - timedelta(seconds=later) for key, since in self.waiting.since.items()
        }
        image = images[0].image if images else ""
        specified = specified or SpecifiedImage(
            "Deployment", "api", "app", image, image.rpartition("@")[2]
        )
        workload = ObservedWorkload(
            "Deployment", "api", (specified,), is_degraded=short, is_stopped=not replicas
        )
        seen = Observation(tuple(sorted(images)), (workload,) if workloads else ())
        record_live_state(self.target, ObservationResult(seen), self.waiting)
        return list(Finding.objects.unsettled().order_by("pk"))


def image(digest, reference="", container="app", workload="api"):
    reference = reference or f"registry.example.com/payments-api@{digest}"
    return ObservedImage("Deployment", workload, container, reference, digest)


@pytest.fixture
def version(payments):
    """What was approved for staging, and carried out on the cluster."""
    version = payments.version(uri="oci://registry.example.com/payments-api")
    assert run(payments.request(version)).state == "succeeded"
    return version


@pytest.fixture
def place(payments, version):
    return Place(payments)


def by_hand(digest=OTHER):
    reference = f"registry.example.com/payments-api@{digest}"
    return SpecifiedImage(
        "Deployment", "api", "app", reference, digest, "kubectl-set", timezone.now()
    )


def kinds(findings):
    return [each.kind for each in findings]


def test_what_runs_as_approved_is_no_finding(place, version):
    assert place.see(image(version.digest), later=100) == []


def test_a_change_by_hand_is_found_before_its_first_pod_starts(place, version):
    (finding,) = place.see(image(version.digest), specified=by_hand())
    assert finding.kind == "changed_by_hand"
    assert "kubectl-set set api/app to" in finding.sentence
    assert finding.owner == factories.person("priya")
    assert [finding] == place.see(image(OTHER), specified=by_hand(), later=60)
    assert place.see(image(version.digest)) == []
    finding.refresh_from_db()
    assert (finding.state, finding.comment) == ("settled", "It is as it should be again.")
    events = Event.objects.filter(stream=place.ground.staging.audit_stream).order_by("id")
    specified = [each.type for each in events if "found" in each.type or "finding" in each.type]
    assert specified == ["deployments.found", "deployments.finding_closed"]


def test_the_projects_page_calls_as_approved_only_what_is_seen_to_be(place, version, client):
    client.force_login(factories.person("priya"))

    def page():
        return client.get("/projects/payments/").content.decode()

    assert "As approved" not in page()  # nobody has looked yet
    acquire_leadership("a watcher")
    place.see(image(version.digest))
    assert "As approved" in page()
    (finding,) = place.see(image(version.digest), specified=by_hand())
    assert "As approved" not in page()
    assert f'href="/findings/{finding.pk}/"' in page()
    place.see(image(version.digest))
    assert "As approved" in page()
    record_live_state(place.target, ObservationResult(None, "The cluster is away."), place.waiting)
    assert "As approved" not in page()
    assert "The cluster is away." in page()


def test_many_findings_at_once_do_not_hold_up_the_next_change(place, version, monkeypatch):
    monkeypatch.setattr(sync, "MAX_FINDINGS_PER_SYNC", 2)
    strangers = [image(OTHER, workload=f"stranger-{each}") for each in range(4)]
    seen = [image(version.digest), *strangers]
    assert place.see(*seen) == []
    assert kinds(place.see(*seen, later=60)) == ["unbound"] * 2
    assert place.waiting.next_check_at <= timezone.now()
    assert "changed_by_hand" in kinds(place.see(*seen, specified=by_hand()))
    assert len(place.see(*seen, specified=by_hand())) == 5
    assert place.waiting.next_check_at is None


def test_another_change_by_hand_is_another_finding(place, version):
    (first,) = place.see(image(version.digest), specified=by_hand())
    (second,) = place.see(image(version.digest), specified=by_hand(f"sha256:{'d' * 64}"))
    assert first.pk != second.pk


def test_pods_that_run_something_else_are_found_when_it_stays_so(place, version):
    strange = image(OTHER)
    specified = SpecifiedImage("Deployment", "api", "app", "", version.digest)
    assert place.see(image(version.digest), strange, specified=specified) == []
    (finding,) = place.see(image(version.digest), strange, specified=specified, later=11)
    assert finding.kind == "not_approved"


def test_a_tag_that_moved_is_told_apart(place, version):
    moved = image(OTHER, f"registry.example.com/payments-api:{version.version}")
    (finding,) = place.see(moved)
    assert finding.kind == "moved_tag"


def test_a_rollout_from_one_tag_to_another_is_no_tag_that_moved(place, version):
    repository = "registry.example.com/payments-api"
    going = image(f"sha256:{'d' * 64}", f"{repository}:hotfix-1")
    specified = by_hand()
    (finding,) = place.see(going, image(OTHER, f"{repository}:hotfix-2"), specified=specified)
    assert finding.kind == "changed_by_hand"


@pytest.mark.parametrize(
    ("seen", "why"),
    [
        ({"workloads": False}, "is not in the cluster"),
        ({"replicas": False}, "scaled it to no pods"),
        ({}, "no pod of it runs"),
    ],
)
def test_what_was_approved_and_is_gone_is_found(place, seen, why):
    assert place.see(**seen) == []
    (finding,) = place.see(**seen, later=31)
    assert finding.kind == "not_running"
    assert why in finding.sentence


def test_what_nobody_bound_is_found_unless_it_is_a_known_sidecar(place, version):
    proxy = image(OTHER, "docker.io/istio/proxyv2:1.27", container="istio-proxy")
    stranger = image(OTHER, "example.com/miner:1", workload="cache", container="x")
    place.see(image(version.digest), proxy, stranger)
    found = place.see(image(version.digest), proxy, stranger, later=11)
    assert {(each.kind, each.place) for each in found} == {
        ("unbound", "Deployment cache"),
        ("unbound", "api/istio-proxy"),
    }
    place.ground.on_cluster(
        place.target.cluster.server, sidecars="docker.io/istio/proxyv2, example.com/other"
    )
    place.ground.staging.refresh_from_db()
    assert [each.place for each in place.see(image(version.digest), proxy, stranger)] == [
        "Deployment cache"
    ]


def test_too_few_ready_pods_are_found_after_a_minute(place, version):
    assert place.see(image(version.digest), short=True) == []
    (finding,) = place.see(image(version.digest), short=True, later=61)
    assert finding.kind == "degraded"


def test_nothing_is_found_while_something_is_carried_out(place, version):
    request = place.ground.request(place.ground.version())
    assert claim_deployment(request.number, worker="one")
    assert place.see(image(version.digest), specified=by_hand()) == []


def test_an_accepted_finding_comes_back_when_its_time_is_over(place, version):
    (finding,) = place.see(image(version.digest), specified=by_hand())
    until = timezone.now() + timedelta(hours=1)
    accepted = accept_finding(finding, reason="A test.", until=until, by=factories.person("priya"))
    assert accepted.state == "accepted"
    assert [each.state for each in place.see(image(OTHER), specified=by_hand())] == ["accepted"]
    Finding.objects.update(accepted_until=timezone.now())
    assert [each.state for each in place.see(image(OTHER), specified=by_hand())] == ["open"]


def test_who_may_not_deploy_there_accepts_nothing(place, version):
    (finding,) = place.see(image(version.digest), specified=by_hand())
    with pytest.raises(NotPermitted):
        accept_finding(finding, reason="Why not.", by=factories.person("vera"))
    with pytest.raises(InvalidInput):
        accept_finding(finding, reason=" ", by=factories.person("priya"))
    past = timezone.now() - timedelta(seconds=1)
    with pytest.raises(InvalidInput):
        accept_finding(finding, reason="x", until=past, by=factories.person("priya"))
    place.see(image(version.digest))
    with pytest.raises(InvalidState):
        accept_finding(finding, reason="Late.", by=factories.person("priya"))


def test_restoring_puts_the_approved_back_through_policy(place, version, api):
    api.by_kubectl("api", HAND, manager="kubectl-set")
    (finding,) = place.see(image(version.digest), specified=by_hand())
    priya = factories.person("priya")
    request = revert_drift(finding, reason="Nobody asked for it.", by=priya)
    assert (request.kind, request.release.items.get().artifact_version) == ("rollback", version)
    (row,) = build_diff_rows(
        ChangeRequestDetail.load(request.number, priya)
    )  # whoever signs sees against what
    assert (row.change, row.note) == ("changed", finding.sentence)
    assert row.old_detail == f"approved: {version.version}"
    with pytest.raises(AlreadyExists):
        revert_drift(finding, reason="Me too.", by=factories.admin())
    dry_run(request.number)
    request.refresh_from_db()
    assert run(request).state == "succeeded"
    assert api.digests() == {version.digest}
    assert place.see(image(version.digest)) == []
    with pytest.raises(InvalidState):
        revert_drift(finding, reason="Again.", by=priya)


def test_adopting_asks_for_what_runs(place, version):
    (finding,) = place.see(image(OTHER), specified=by_hand())
    request = adopt_live_state(finding, reason="It mends the outage.", by=factories.admin())
    asked = request.release.items.get().artifact_version
    assert (request.kind, asked.digest) == ("promotion", OTHER)
    assert asked == ArtifactVersion.objects.get(digest=OTHER)
    with pytest.raises(NotPermitted):
        adopt_live_state(finding, reason="x", by=factories.person("vera"))


def test_findings_are_listed_with_those_of_models_and_filtered(place, version):
    (finding,) = place.see(image(version.digest), specified=by_hand())
    vera = client_of(factories.person("vera"))
    (row,) = vera.get("/api/v1/findings/?state=open&project=payments&kind=changed_by_hand").json()[
        "results"
    ]
    assert (row["id"], row["environment"], row["severity"]) == (finding.pk, "staging", "high")
    assert vera.get("/api/v1/findings/?kind=unbound").json()["results"] == []
    assert client_of(factories.person("olga")).get("/api/v1/findings/").json()["results"] == []
    there = vera.get("/api/v1/projects/payments/environments/staging/").json()
    assert [each["id"] for each in there["findings"]] == [finding.pk]
    assert there["observed"]["images"][0]["approved_by"]


def test_who_may_register_no_image_reads_so_before_adopting_one(place, version, client):
    (finding,) = place.see(image(version.digest), specified=by_hand())
    factories.member("olga", place.ground.project, "operator")
    specified = []
    for username in ("olga", "priya"):
        client.force_login(factories.person(username))
        specified.append(client.get(f"/findings/{finding.pk}/").content.decode())
    assert ["may register an image" in each for each in specified] == [True, False]
    assert all("Ask for what runs" in each for each in specified)


def test_operators_find_it_in_their_inbox_and_on_the_page(place, version):
    before = count_pending_tasks(factories.person("priya"))
    (finding,) = place.see(image(version.digest), specified=by_hand())
    assert count_pending_tasks(factories.person("priya")) == before + 1
    browser = Client()
    browser.force_login(factories.person("priya"))
    for path in ("/", "/projects/payments/environments/staging/", f"/findings/{finding.pk}/"):
        page = browser.get(path)
        assert page.status_code == 200
        assert "Changed by another manager" in page.content.decode()
    sent = browser.post(f"/findings/{finding.pk}/accept/", {"reason": "Known."})
    assert sent.status_code == 302
    assert count_pending_tasks(factories.person("priya")) == before


def test_a_change_by_hand_is_found_by_the_watcher_within_two_seconds(place, version, api):
    watcher = WatcherProcess(intervals=WatchIntervals(watch=2))
    try:
        wait_for(
            lambda: watcher.run_once() or all(e.last_recorded for e in watcher._watched.values())
        )
        api.by_kubectl("api", HAND, manager="kubectl-set")
        began = timezone.now()
        wait_for(lambda: watcher.run_once() or Finding.objects.open().exists(), every=0.02)
        assert timezone.now() - began < timedelta(seconds=2)
    finally:
        watcher.stop_watches()


def test_every_kind_says_what_ends_it():
    assert len(get_finding_kinds()) >= 6
    for kind in get_finding_kinds().values():
        assert kind.title
        assert kind.resolution.startswith("It ends when")


def test_an_unknown_digest_is_no_finding(place, version):
    unclear = replace(image(version.digest), digest="")
    place.see(unclear)
    assert place.see(unclear, later=100) == []


def test_the_page_of_a_finding_tells_its_own_history_and_no_other(place, version, client):
    place.see(image(version.digest), specified=by_hand(f"sha256:{'d' * 64}"))
    place.see(image(version.digest))
    (finding,) = place.see(image(version.digest), specified=by_hand())
    accept_finding(finding, reason="Until Monday.", by=factories.person("priya"))
    place.see(image(version.digest))
    client.force_login(factories.person("vera"))
    found, accepted, _closed = client.get(f"/findings/{finding.pk}/").context["entries"]
    assert OTHER in found.sentence
    assert "accepted" in accepted.sentence
