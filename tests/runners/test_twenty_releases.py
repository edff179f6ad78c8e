"""Twenty releases on GitHub Actions. Only a flaky test is rerun."""

from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest

from tests.journeys.team import copy
from tests.runners.providers import Act
from tests.runners.service import Service, check
from tests.support.wait import wait_for


def versions(*minors):
    return [f"1.{minor}.0" for minor in minors]


def release_on_schedule(service, version):
    check(service.push(version))
    with service.as_alice(
        f"change-requests/{service.find(version, 'awaiting_approval')}/reschedule/"
    ):
        start = (datetime.now(UTC) + timedelta(seconds=85)).replace(second=0, microsecond=0)
        service.reader.follow(
            f"Enter `{start:%Y-%m-%dT%H:%M}` in **Earliest start**, and select **Reschedule request**."
        )
    service.approve(version, then="scheduled")
    service.find(version, "deployed")
    assert service.log.stat().st_mtime >= start.timestamp()


def release_during_a_freeze(service, version):
    reader = service.reader
    check(service.push(version))
    service.find(version, "awaiting_approval")
    with service.as_alice("calendar/new-freeze/"):
        end = (datetime.now(UTC) + timedelta(seconds=85)).replace(second=0, microsecond=0)
        reader.follow(f"""
            Enter `Sale` in **Name**, enter `Peak load` in **Reason**,
            enter `{end:%Y-%m-%dT%H:%M}` in **End**, and select **Create freeze**.
        """)
    service.approve(version, then="scheduled")
    service.find(version, "deployed")
    assert service.log.stat().st_mtime >= end.timestamp()


def release_with_a_flaky_test(service, version):
    assert "1 of 1 test" in check(service.push(version, FLAKY="1"), passes=False)
    blocked = service.find(version, "blocked")
    check(service.rerun(version))
    service.approve(version)
    assert service.get(f"change-requests/{blocked[3:]}/")["state"] == "superseded"


def release_before_an_older_build(service, older, newer):
    hold = service.reader.directory / "hold"
    hold.touch()
    slow = service.push(older, HOLD=hold)
    try:
        service.release(newer)
    finally:
        hold.unlink()
    check(slow)


def approve_only_the_newer(service, older, newer):
    check(service.push(older))
    service.find(older, "awaiting_approval")
    service.release(newer)
    service.find(older, "superseded")


def review_rollback(service, version):
    service.open_request(version, "deployed")
    service.reader.follow("""
        Choose `Accepted` in **Outcome**, enter `The right call` in **Review notes**,
        and select **Submit review**. **Accepted. Reviewed by**
    """)


def release_a_fix(service, version):
    check(service.push(version))
    service.approve(version, then="scheduled")
    with service.as_alice("projects/orders/environments/production/"):
        service.reader.follow(
            "Select **Unpin**, enter `Fixed` in **Reason**, and select **Unpin**."
        )
    service.find(version, "deployed")


def add_alert_source(service):
    with service.as_alice("signals/new/alertmanager/"):
        service.reader.follow("""
            Enter `monitor` in **Name**, choose `Orders` in **Project**,
            choose `Open a finding and request a rollback` in **Reaction**, and select **Add alert source**.
        """)
        return copy(service.reader, "New token for monitor")


def roll_back_on_an_alert(service, token, version):
    labels = {
        "alertname": "Errors",
        "gatehouse_project": "orders",
        "gatehouse_environment": "production",
    }
    alert = {"labels": labels, "fingerprint": "1", "startsAt": datetime.now(UTC).isoformat()}

    def send(status):
        body = {"version": "4", "status": status, "alerts": [alert | {"status": status}]}
        response = service.reader.page.request.post(
            f"{service.url}/api/v1/signals/monitor/",
            data=body,
            headers={"Authorization": f"Bearer {token}"},
        )
        assert response.ok, response.text()

    send("firing")
    service.approve(version)
    send("resolved")


def list_message_kinds(service, version):
    return [row["kind"] for row in service.read_mail("alice") if version in str(row["facts"])]


@pytest.mark.no_rerun
@pytest.mark.timeout(2400)
def test_deployed_files_match_the_records(reader):
    with closing(Service(reader, Act)) as service:
        service.set_up(trigger=True)
        token = add_alert_source(service)
        service.release(*versions(1, 2))
        service.roll_back()
        review_rollback(service, "1.1.0")
        release_a_fix(service, "1.3.0")
        release_with_a_flaky_test(service, "1.4.0")
        release_before_an_older_build(service, *versions(5, 6))
        roll_back_on_an_alert(service, token, "1.4.0")
        release_a_fix(service, "1.7.0")
        release_during_a_freeze(service, "1.8.0")
        release_on_schedule(service, "1.9.0")
        approve_only_the_newer(service, *versions(10, 11))
        service.release(*versions(*range(12, 21)))

        assert service.list_deployed() == versions(1, 2, 1, 3, 4, 6, 4, 7, 8, 9, *range(11, 21))
        assert service.list_deployed("staging") == versions(1, 2, 3, 4, 4, *range(6, 21))
        assert len(service.provider.dispatched) == len(service.log.read_text().splitlines())
        service.check_records()
        service.check_inboxes_are_empty()
        # Status messages that exceed the rate limit arrive in a digest, up to ten minutes later.
        clean = wait_for(lambda: list_message_kinds(service, "1.12.0"), seconds=660, every=2)
        assert clean == ["deployed_to_production"]
