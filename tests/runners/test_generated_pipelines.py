"""The wizard's pipelines, with and without a trigger."""

from contextlib import closing

import pytest

from tests.runners.providers import Act, GitLabCiLocal
from tests.runners.service import Service, check
from tests.support.wait import wait_for

pytestmark = pytest.mark.timeout(900)


@pytest.fixture(params=[Act, GitLabCiLocal])
def service(reader, request):
    with closing(Service(reader, request.param)) as service:
        yield service


def test_one_file_serves_report_only_and_enforced_mode(service, reader):
    service.set_up(trigger=True, report_only=True)
    service.provider.variables["GATEHOUSE_FAIL_OPEN"] = "1"
    check(service.push("1.0.0", FLAKY="1"))
    service.find("1.0.0", "deployed")

    with service.as_alice("projects/orders/environments/production/readiness/"):
        reader.follow("""
            Select **Enforce**, check **The pipeline no longer uses --fail-open or GATEHOUSE_FAIL_OPEN**,
            and select **Enforce policy**.
        """)
    assert "is enforced" in check(service.push("1.1.0"), passes=False)
    service.provider.variables.clear()
    assert "Gatehouse starts the deployment job" in check(service.rerun("1.1.0"))

    service.find("1.1.0", "awaiting_approval")
    service.provider.api.faults = [(401, {"message": "Bad credentials"})]
    service.approve("1.1.0", then="queued")
    reader.follow("**The pipeline has not deployed this request**. Select **Retry**.")
    service.find("1.1.0", "deployed")

    for version in ("1.0.0", "1.1.0"):
        assert "Registered" not in check(service.rerun(version))
    assert service.list_deployed() == service.list_deployed("staging") == ["1.0.0", "1.1.0"]
    service.check_records()
    service.check_inboxes_are_empty()


def test_waiting_jobs_and_a_manual_run(service, reader):
    def read_requests_for_a_run():
        return [row for row in service.read_mail("alice") if "needs a pipeline run" in row["title"]]

    service.set_up(trigger=False)
    runs = {}
    for version in ("1.0.0", "1.1.0"):
        runs[version] = service.push(version)
        service.find(version, "awaiting_approval")
    service.approve("1.1.0")
    assert "superseded" in check(runs["1.0.0"])
    check(runs["1.1.0"])

    service.roll_back("staging")
    label = service.find("1.0.0", "queued", "staging")
    [message] = wait_for(read_requests_for_a_run, 90)
    assert label in message["title"] and "https://git.example.com/acme/orders/" in message["text"]
    refused = service.provider.run_manually(request=label, environment="production")
    assert "is for staging, but this job's environment is production" in check(
        refused, passes=False
    )
    del service.provider.variables["GATEHOUSE_TOKEN"]  # the job has a token of its own
    for _ in range(2):
        check(service.provider.run_manually(request=label, environment="staging"))

    assert service.list_deployed("staging") == ["1.0.0", "1.1.0", "1.0.0"]
    assert service.list_deployed() == ["1.1.0"]
    service.check_records()
