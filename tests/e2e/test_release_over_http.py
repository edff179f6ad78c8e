"""The release workflow through the API, with a real server, worker and sandbox cluster."""

import pytest

from tests.e2e.company import Company
from tests.support.wait import wait_for

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.slow]


@pytest.fixture
def company(live_server, live_worker, sandbox_cluster):
    company = Company(live_server.url, sandbox_cluster.url)
    yield company.set_up()
    company.close()


def test_release_reaches_production_after_three_groups_approve(company):
    first = company.release("1.0.0", metrics=False)
    company.bind()
    request = company.submit(first, "staging")
    number = request["number"]
    assert request["state"] == "blocked"
    assert {gate["name"]: gate["outcome"] for gate in request["gates"]}[
        "coverage"
    ] == "inconclusive"
    assert any("metrics" in message for message in request["blocking"])

    # Uploading the missing evidence reevaluates the request automatically.
    for image in first["images"]:
        company.measure(image)
    waiting = wait_for(
        lambda: (
            (current := company.ci.get(f"change-requests/{number}/"))["state"]
            == "awaiting_approval"
            and current
        )
    )
    assert [(rule["name"], rule["missing"]) for rule in waiting["rules"]] == [
        ("engineering", 1),
        ("security", 1),
    ]

    # The author has the role but is denied with a reason. A non-member gets a 404.
    error = company.approve(number, "dana", status=403)
    assert "authored a commit" in error["detail"]
    company.olga.get(f"change-requests/{number}/", status=404)

    company.approve(number, "tom", "sofia")
    assert company.verdict(number)["decision"] == "deployed"
    digests = {image["digest"] for image in first["images"]}
    assert company.running("payments-staging") == digests

    promoted = company.submit(first, "production")["number"]
    company.approve(promoted, "tom", "sofia")
    assert company.verdict(promoted, wait=0)["decision"] == "pending"
    company.approve(promoted, "rashid")
    assert company.verdict(promoted)["decision"] == "deployed"
    assert company.running("payments-production") == digests

    environment = company.ci.get("projects/payments/environments/production/")
    assert digests <= {
        digest for digest in str(environment).replace("'", " ").split() if digest in digests
    }


def test_production_is_blocked_until_release_is_verified_in_staging(company):
    release = company.release("1.0.0")
    company.bind()
    request = company.submit(release, "production")
    assert request["state"] == "blocked"
    assert "has not been deployed to staging" in " ".join(request["blocking"])


@pytest.mark.usefixtures("short_grace_period")
def test_crashing_image_fails_and_previous_release_is_restored(company):
    good = company.release("1.0.0")
    company.bind()
    number = company.submit(good, "staging")["number"]
    company.approve(number, "tom", "sofia")
    assert company.verdict(number)["decision"] == "deployed"

    bad = company.release("1.1.0", fault="broken-crash-")
    number = company.submit(bad, "staging")["number"]
    company.approve(number, "tom", "sofia")
    verdict = company.verdict(number)
    assert verdict["decision"] == "failed"
    assert company.ci.get(f"change-requests/{number}/")["state"] == "failed"
    assert "CrashLoopBackOff" in " ".join(verdict["reasons"])
    digests = {image["digest"] for image in good["images"]}
    wait_for(lambda: company.running("payments-staging") == digests)


def test_audit_log_records_the_request_lifecycle_in_order(company):
    release = company.release("1.0.0")
    company.bind()
    number = company.submit(release, "staging")["number"]
    company.approve(number, "tom", "sofia")
    company.verdict(number)
    page = company.admin.get("audit/events/", stream=f"change-request/{number}")
    types = [event["type"] for event in page["results"]]
    lifecycle = [
        "releases.submitted",
        "releases.awaiting_approval",
        "releases.approved",
        "releases.all_rules_met",
        "releases.queued",
        "releases.deploying",
        "releases.verifying",
        "releases.deployed",
    ]
    assert [kind for kind in dict.fromkeys(types) if kind in lifecycle] == lifecycle
    assert [event["stream_seq"] for event in page["results"]] == list(range(1, len(types) + 1))
    messages = [event["sentence"] for event in page["results"]]
    assert any(message.startswith("Tom approved CR-") for message in messages)
