"""Each place that shows what an environment runs agrees with the destination, or says it is uncertain."""

import re
from datetime import timedelta

from django.urls import reverse
from django.utils import timezone

from catalog.models import ArtifactVersion
from deployments.live_state.deployed_versions import get_deployed_state
from releases.model_review.status import load_version_statuses
from releases.models import ChangeRequest
from tests.guarantees.environment_state.builds import parse_build
from tests.guarantees.environment_state.oracle import (
    ARTIFACTS,
    MODEL,
    Destination,
    select_artifacts,
)

VERIFIED = {"compared", "address_pinned", "verified_by_job"}


def check_deployed_state(company, ledger, _name):
    for name, destination in ledger.destinations.items():
        state = get_deployed_state(company.environments[name].pk)
        _compare(destination, [(item, row.digest) for item, row in state.by_artifact.items()])
        doubts = {item for doubt in state.doubts for item in doubt.artifacts if item in ARTIFACTS}
        assert destination.uncertain <= doubts <= _get_unsettled(destination), (
            f"{name} has doubts about {doubts}, expected {destination.uncertain}"
        )


def check_request_states(company, ledger, _name):
    states = dict(ChangeRequest.objects.values_list("number", "state"))
    for entry in _list_attempts(ledger):
        state = states[entry.number]
        assert state in entry.request_states, (
            f"CR-{entry.number} is {state}, expected {entry.request_states}"
        )


def check_environment_api(company, ledger, name):
    destination = ledger.destinations[name]
    body = company.read_api(f"projects/payments/environments/{name}/")
    _compare(destination, [(row["artifact"], row["digest"]) for row in body["should_run"]])
    verified = {row["artifact"] for row in body["verification"] if row["status"] in VERIFIED}
    verified |= {row["artifact"] for row in body["runs"]}
    _check_claims(destination, verified, shows_doubt=bool(body["doubts"]))


def check_environment_page(company, ledger, name):
    destination = ledger.destinations[name]
    page = company.read_page(reverse("deployments:environment", args=["payments", name]))
    table = page.partition('<section id="seen"')[2].partition("</section>")[0]
    rows = [
        (version, row)
        for version in _list_versions()
        for row in re.findall(r"<tr>.*?</tr>", table, re.DOTALL)
        if f">{version.artifact.name} {version.version}<" in row
    ]
    _compare(destination, [(version.artifact.name, version.digest) for version, _ in rows])
    verified = {
        version.artifact.name for version, row in rows if re.search("Verified|Compared", row)
    }
    _check_claims(destination, verified, shows_doubt="Unknown state" in page)


def check_dashboard(company, ledger, _name):
    (project,) = company.read_api("dashboard/")["results"]
    cells = {cell["name"]: cell for cell in project["environments"]}
    for name, destination in ledger.destinations.items():
        rows, conditions = cells[name]["artifacts"], cells[name]["conditions"]
        _compare(destination, [(row["name"], row["digest"]) for row in rows])
        verified = {row["name"] for row in rows if row["verification"] in VERIFIED}
        shows_doubt = any(condition["kind"] == "unknown_state" for condition in conditions)
        _check_claims(destination, verified, shows_doubt=shows_doubt)


def check_inventory(company, ledger, _name):
    """No version has an SBOM, so a search lists every one that may run as unknown."""
    rows = company.read_api("inventory/", package="openssl")["unknown"]
    for name, destination in ledger.destinations.items():
        listed = [(row["artifact"], row["digest"]) for row in rows if row["environment"] == name]
        _compare(destination, listed)
        missing = select_artifacts(destination.actual).items() - _parse(listed)
        assert not missing, f"The inventory of {name} omits {missing}"


def check_model_status(company, ledger, name):
    destination, environment = ledger.destinations[name], company.environments[name]
    versions = _list_versions().filter(artifact__name=MODEL)
    statuses = load_version_statuses(versions[0].artifact_id, [environment])
    deployed = [
        (MODEL, version.digest)
        for version in versions
        if version.pk in statuses and statuses[version.pk][environment.pk].state == "deployed"
    ]
    _compare(destination, deployed, [MODEL])
    assert not (deployed and MODEL in destination.uncertain), "An uncertain model is deployed"


def check_model_cards(company, ledger, _name):
    """The newest version and the deployed ones need a card."""
    page = company.read_page(reverse("releases:cards"))
    versions = list(_list_versions().filter(artifact__name=MODEL))
    listed = {
        parse_build(row.digest) for row in versions if f"/artifact-versions/{row.pk}/" in page
    }
    expected, destinations = {parse_build(versions[-1].digest)}, ledger.destinations.values()
    expected |= {row.actual[MODEL] for row in destinations if MODEL in row.actual}
    if not any(MODEL in _get_unsettled(row) for row in destinations):
        assert listed == expected, f"Cards are required for {listed}, expected {expected}"


def check_monitoring_control(company, ledger, _name):
    control = company.read_api("audit/controls/sr-26-2/monitoring/", until=_get_tomorrow())
    (cases,) = (row["cases"] for row in control["checks"] if row["name"] == "models-monitored")
    expected = sum(MODEL in row.certain for row in ledger.destinations.values())
    assert cases == expected, f"models-monitored counts {cases} models, expected {expected}"


def check_metric_periods(company, ledger, name):
    digests = dict(_list_versions().values_list("pk", "digest"))
    path = f"projects/payments/environments/{name}/metrics"
    open_periods = [
        (artifact, digests[period["artifact_version"]])
        for artifact in ARTIFACTS
        for period in company.read_api(f"{path}/{artifact}/")["arrivals"]
        if period["until"] is None
    ]
    _compare(ledger.destinations[name], open_periods)


def check_dora_failures(company, ledger, _name):
    states = [
        entry.request_states
        for entry in _list_attempts(ledger)
        if not entry.restores and "deploying" not in entry.request_states
    ]
    fewest = sum("deployed" not in allowed for allowed in states)
    most = sum(allowed != {"deployed"} for allowed in states)
    metrics = company.read_api("delivery/", to=_get_tomorrow())["all"]
    assert metrics["attempts"] == len(states), metrics
    assert fewest <= metrics["failures"] <= most, f"Expected {fewest} to {most} failures: {metrics}"


FAST_CHECKS = (check_deployed_state, check_request_states)
SLOW_CHECKS = (
    check_environment_api,
    check_environment_page,
    check_dashboard,
    check_inventory,
    check_model_status,
    check_model_cards,
    check_monitoring_control,
    check_metric_periods,
    check_dora_failures,
)


def _compare(destination: Destination, digests, artifacts=ARTIFACTS) -> None:
    """Compare the artifacts that no failed or running attempt has touched."""
    settled = set(artifacts) - _get_unsettled(destination)
    shown = sorted(row for row in _parse(digests) if row[0] in settled)
    actual = sorted(row for row in destination.actual.items() if row[0] in settled)
    assert shown == actual, f"Gatehouse shows {shown}, but the destination runs {actual}"


def _check_claims(destination: Destination, verified: set[str], *, shows_doubt: bool) -> None:
    assert not verified & destination.uncertain, (
        f"Uncertain items are among the verified {verified}"
    )
    if not destination.running:
        assert shows_doubt == bool(destination.uncertain), (
            f"Expected doubts about {destination.uncertain}"
        )


def _get_unsettled(destination: Destination) -> set[str]:
    return destination.uncertain | destination.in_progress


def _parse(digests) -> set[tuple[str, int]]:
    return {(artifact, parse_build(digest)) for artifact, digest in digests}


def _list_attempts(ledger):
    return [entry for row in ledger.destinations.values() for entry in row.attempts]


def _list_versions():
    return ArtifactVersion.objects.select_related("artifact").order_by("pk")


def _get_tomorrow() -> str:
    return (timezone.now() + timedelta(days=1)).isoformat()
