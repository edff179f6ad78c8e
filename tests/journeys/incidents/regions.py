"""The incidents of a service with staging and three production regions."""

from tests.journeys.incidents.scenarios import read_manual_command
from tests.journeys.incidents.service import Service

REGIONS = ("prod-eu", "prod-us", "prod-ap")


def release_to(service: Service, version: str, regions: tuple[str, ...]) -> None:
    service.push(version)
    service.expect(service.find_request(version, "staging"), version, "staging")
    for region in regions:
        request = service.find_request(version, region)
        service.approve(request)
        service.expect(request, version, region)


def expect_restored(service: Service, good: str) -> None:
    for region in REGIONS[:2]:
        service.expect(service.get_latest(region), good, region)
        service.run(f"gatehouse unpin {region} --reason 'The incident is over'")
    assert service.read_version("prod-ap") == good


def bad_release_stops_spreading(service: Service, good: str) -> None:
    release_to(service, "v17.0", REGIONS[:2])
    third = service.find_request("v17.0", "prod-ap")
    service.open_rollback_dialog("prod-eu")
    service.people.check("Also roll back prod-us")
    service.confirm_rollback()
    expect_restored(service, good)
    page = service.open_request("bob", third)
    assert "rolled back in prod-" in page, page
    service.wait(third, "superseded")  # it was promoted automatically from prod-us


def roll_back_everywhere(service: Service, good: str) -> None:
    release_to(service, "v17.1", REGIONS[:2])
    lock = f"projects/{service.slug}/environments/prod-us/lock/"
    service.people.call("dan", lock, {"reason": "Investigating errors"})
    command = "gatehouse rollback prod-eu --everywhere --reason 'Checkout still fails' --wait"
    for _ in range(2):  # the second run must not go further back
        output = service.run(f"{command} --timeout 5 || [ $? = 8 ]")
        assert f"requests the rollback of prod-us to {good}." in output, output
        assert "prod-us is not rolled back yet" in output, output
        service.expect(service.get_latest("prod-eu"), good, "prod-eu")
    service.open_environment("dan", "prod-us")
    service.people.tap("Unlock")
    expect_restored(service, good)


def hotfix_while_staging_is_ahead(service: Service, good: str) -> None:
    ahead = service.read_version("staging")
    service.run(f"git checkout -b hotfix {good}")
    service.push("v12.1")
    log = service.finish_job("v12.1")
    assert "kind=emergency" in log, log
    service.run(read_manual_command("--change-kind emergency").replace("production", "prod-eu"))
    emergency = service.get_latest("prod-eu")
    service.approve(emergency, risk="staging")
    service.expect(emergency, "v12.1", "prod-eu")
    assert service.read_version("staging") == ahead
