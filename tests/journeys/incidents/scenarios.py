"""The incidents of a single production environment. Scenario N releases the versions vN.x.

Each starts from a good, unpinned version, and leaves one.
"""

import re

from tests.journeys.incidents.people import from_now
from tests.journeys.incidents.service import Service
from tests.support.manual_reader import DOCS
from tests.support.wait import wait_for


def read_manual_command(text: str) -> str:
    blocks = re.findall(r"```sh\n(.*?)```", (DOCS / "guides/rollback.md").read_text(), re.DOTALL)
    return next(block for block in blocks if text in block)


def expect_restored(service: Service, rollback: str, good: str) -> None:
    """Dan's rollback deploys without an approver, the team hears of it, and he unpins."""
    service.expect(rollback, good)
    assert service.read_request(rollback)["approvals"] == []
    for name in ("bob", "carol"):
        service.people.read_mail(name, rollback, "is reviewed afterward")
    unpin(service)


def unpin(service: Service) -> None:
    service.run("gatehouse unpin production --reason 'The incident is over'")


def start_hanging_release(service: Service, version: str) -> str:
    request = service.start_release(version, fault="hang")
    wait_for(lambda: version in service.read_version(), 60, every=0.5)
    return request


def bad_release(service: Service, good: str) -> None:
    service.release("v1.0")
    expect_restored(service, service.roll_back(), good)


def script_fails_halfway(service: Service, good: str) -> None:
    failed = service.start_release("v2.0", fault="crash")
    service.wait(failed, "failed")
    assert service.read_version() == "v2.0"
    service.people.read_mail("bob", failed, "(?i)failed")
    expect_restored(service, service.roll_back_from_mail(failed), good)


def pods_crash(service: Service, good: str) -> None:
    """The target restores itself, and the dialog does not go further back."""
    failed = service.start_release("v2.0", fault="crash")
    service.wait(failed, "failed")
    assert service.read_version() == good
    mail = service.people.read_mail("dan", failed, "(?i)failed")
    assert "previous version was restored" in service.people.open("dan", mail["url"])
    assert f"Roll back to {good}" in service.open_rollback_dialog()


def runner_is_killed(service: Service, good: str) -> None:
    lost = start_hanging_release(service, "v3.0")
    service.kill_job(lost)
    service.run(f"gatehouse stop {lost} --lost --reason 'The runner is gone'")
    expect_restored(service, service.get_latest(), good)


def script_hangs(service: Service, good: str) -> None:
    start_hanging_release(service, "v4.0")
    with service.people.within_three_taps():
        service.open_rollback_dialog()
        service.people.tap("Stop and restore", reason="It hangs")
    expect_restored(service, service.get_latest(), good)


def pods_never_become_ready(service: Service, good: str) -> None:
    hung = start_hanging_release(service, "v4.0")
    service.run(read_manual_command("gatehouse stop").replace("CR-42", hung))
    service.wait(hung, "failed")
    assert service.read_version() == good
    assert service.get_latest() == hung


def two_bad_releases(service: Service, good: str) -> None:
    service.release("v5.0")
    service.release("v5.1")
    service.run(f"gatehouse rollback production --to {good} --reason 'Both have the bug'")
    expect_restored(service, service.get_latest(), good)


def freeze_and_lock(service: Service, good: str) -> None:
    people = service.people
    service.release("v6.0")
    freeze = {"name": "Sale", "reason": "Winter sale", "starts_at": from_now(minutes=-1)}
    freeze |= {"projects": [service.slug], "allows": ["rollback"]}
    freeze = people.call("bob", "freezes/", freeze)
    lock = f"projects/{service.slug}/environments/production/lock/"
    people.call("dan", lock, {"reason": "Investigating errors"})

    assert "Investigating errors" in service.open_rollback_dialog()
    rollback = service.confirm_rollback()
    wait_for(lambda: "Investigating errors" in str(service.read_request(rollback)["may_begin"]))
    assert service.read_version() == "v6.0"
    service.open_environment("dan")
    people.tap("Unlock")
    expect_restored(service, rollback, good)
    people.call("bob", f"freezes/{freeze['id']}/lift/", {"reason": "The sale is over"})
    people.approve_settings()


def rollback_fails(service: Service, good: str) -> None:
    service.release("v7.0")
    with service.failing_deployments():
        failed = service.roll_back()
        service.wait(failed, "failed")
    assert service.read_version() == "v7.0"
    expect_restored(service, service.roll_back_from_mail(failed), good)


def undo_a_rollback(service: Service, good: str) -> None:
    service.release("v8.0")
    service.expect(service.roll_back(), good)
    service.run("gatehouse rollback production --to v8.0 --reason 'It was the database'")
    undo = service.get_latest()
    service.approve(undo, risk="returns to a state that was rolled back")
    service.expect(undo, "v8.0")
    unpin(service)


def bad_configuration_commit(service: Service, good: str) -> None:
    settings = service.home / "production/settings"
    service.release("v9.0", code=good, settings="bad")
    assert settings.read_text() == "bad"
    expect_restored(service, service.roll_back(), good)
    assert settings.read_text() == "good"


def one_of_two_images_is_bad(service: Service, good: str) -> None:
    service.release("v10.0")
    dialog = service.open_rollback_dialog()
    assert "orders-api" in dialog
    assert "orders-worker" in dialog
    expect_restored(service, service.confirm_rollback(), good)


def emergency_while_colleagues_sleep(service: Service, good: str) -> None:
    """Dan restores the service alone. The fix waits until Bob wakes up, but not for the pin."""
    service.release("v13.0")
    service.expect(service.roll_back(), good)
    service.push("v13.1")
    promotion = service.find_request("v13.1")
    service.run(read_manual_command("--change-kind emergency"))
    emergency = service.get_latest()
    service.wait(promotion, "superseded")
    service.people.read_mail("bob", emergency, "(?i)emergency")
    assert service.read_version() == good
    service.approve(emergency)
    service.expect(emergency, "v13.1")
    assert f"Pinned to {good}" not in service.open_environment("dan")
    unpin(service)


def manual_fix(service: Service, good: str) -> None:
    options = service.fix_manually("v14.0")
    service.run(f"gatehouse record-fix production {options} --reason 'Patched checkout'")
    assert "manual fix" in service.open_environment("bob").lower()
    service.release("v14.0")


def gatehouse_is_down(service: Service, good: str) -> None:
    reader = service.reader
    service.release("v15.0")
    wait_for(lambda: all(job.poll() is not None for job in service.jobs.values()))
    builds = (service.home / "builds").read_text()
    reader.run("gatehouse stop\n")
    procedure = read_manual_command("sha256sum -c").replace("v1.0.0", good)
    service.run(f"git clone -q . ~/laptop; cd ~/laptop; STORE=~/gatehouse-builds\n{procedure}")
    fixed_at = from_now()
    assert service.read_version() == good
    assert (service.home / "builds").read_text() == builds

    reader.run(f"gatehouse run --no-demo --port {reader.port}\n")
    service.run(f"gatehouse record-fix production --version {good} --at {fixed_at} --reason Outage")
    assert good in service.run("gatehouse status production")
    service.release("v15.1")


def ci_is_down(service: Service, good: str) -> None:
    service.release("v16.0")
    service.is_ci_up = False
    service.run(read_manual_command("gatehouse rollback"))
    rollback = service.get_latest()
    service.run(f"git clone -q . ~/without-ci; cd ~/without-ci; sh ~/release.sh {rollback}")
    service.is_ci_up = True
    expect_restored(service, rollback, good)


def alert_requests_a_rollback(service: Service, good: str) -> None:
    people = service.people
    source = {"name": "alerts", "kind": "alertmanager", "project": service.slug}
    source = people.call("alice", "signal-sources/", source | {"reaction": "rollback"})
    people.tokens["alertmanager"] = source["token"]
    people.approve_settings()
    service.release("v18.0")
    promotion = service.get_latest()
    labels = {"gatehouse_project": service.slug, "gatehouse_environment": "production"}
    alert = {"labels": labels | {"alertname": "Errors"}, "fingerprint": "1", "startsAt": from_now()}
    people.call(
        "alertmanager",
        "signals/alerts/",
        {"version": "4", "alerts": [alert | {"status": "firing"}]},
    )

    wait_for(lambda: service.get_latest() != promotion, 60, every=0.5)
    rollback = service.get_latest()
    service.approve(rollback, by="dan")
    service.expect(rollback, good)
    resolved = alert | {"status": "resolved", "endsAt": from_now()}
    people.call("alertmanager", "signals/alerts/", {"version": "4", "alerts": [resolved]})
    unpin(service)


def revert_next_morning(service: Service, good: str) -> None:
    service.release("v19.0")
    service.release("v19.1")
    service.expect(service.roll_back(), "v19.0")
    service.run("git revert --no-edit HEAD; git tag v19.2")
    service.start_job("v19.2")
    revert = service.find_request("v19.2")
    service.wait(revert, "awaiting_approval")
    assert "brings back" not in service.open_request("dan", revert).lower()
    service.approve(revert, by="dan", button="Approve and unpin")
    service.expect(revert, "v19.0")


def approved_fix_waits_for_the_pin(service: Service, good: str) -> None:
    service.release("v20.0")
    service.expect(service.roll_back(), good)
    service.push("v20.1")
    fix = service.find_request("v20.1")
    service.approve(fix)
    for name in ("bob", "dan"):
        service.people.read_mail(name, fix, "(?i)pin")
    assert service.read_version() == good
    unpin(service)
    service.expect(fix, "v20.1")


def play(service: Service, *scenarios) -> None:
    """Start with two releases, so that a rollback could go too far back."""
    service.release("v0.1")
    service.release("v0.2")
    for scenario in scenarios:
        scenario(service, service.read_version())
