"""The shortest sequence for each rule, with every surface checked. Builds 1 and 2 are deployed first."""

import pytest

from releases.models import ChangeRequest
from tests.guarantees.environment_state.company import CLUSTER, ENVIRONMENTS, PIPELINE
from tests.guarantees.environment_state.oracle import (
    ARTIFACTS,
    ERRORED,
    HALF_APPLIED,
    MODEL,
    RESTORED,
)
from tests.guarantees.environment_state.surfaces import FAST_CHECKS, SLOW_CHECKS


def roll_back_twice(driver):
    driver.deploy(driver.build(ARTIFACTS), has_values=True)
    driver.roll_back()
    driver.roll_back()


def stop_halfway(driver):
    driver.deploy(driver.build(ARTIFACTS), HALF_APPLIED)


def roll_back_half_applied_release(driver):
    stop_halfway(driver)
    driver.roll_back()


def roll_back_restored_target(driver):
    driver.deploy(driver.build(ARTIFACTS), RESTORED)
    driver.roll_back()
    driver.roll_back()


def roll_back_hung_deployment(driver):
    hung = driver.start_promotion(driver.build(ARTIFACTS))
    target = driver.destination.find_rollback_target()
    request = driver.request_rollback(target)
    driver.finish(hung, HALF_APPLIED)
    driver.deploy_rollback(driver.reevaluate(request), target)


def roll_back_commit_without_new_digests(driver):
    driver.deploy(driver.build(ARTIFACTS, has_new_digests=False))
    driver.roll_back()


def roll_back_to_commit_of_another_artifact(driver):
    driver.deploy(driver.build(["worker"]))
    driver.deploy(driver.build(["api"]))
    driver.roll_back()


def roll_back_past_commit_without_new_digests(driver):
    good = driver.destination.attempts[-1]
    driver.deploy(driver.build(["worker"]))
    driver.deploy(driver.build(["api"], has_new_digests=False))
    changes = driver.destination.attempts[-2:]
    driver.deploy_rollback(driver.request_rollback(good, to=f"CR-{good.number}"), good)
    states = [ChangeRequest.objects.get(pk=change.number).state for change in changes]
    assert states == ["rolled_back", "deployed"]


def roll_back_past_release_that_ran_twice(driver):
    good, build = driver.destination.attempts[-1], driver.build(["api"])
    for promoted in (build, driver.build(ARTIFACTS), build):
        driver.deploy(promoted)
    driver.deploy_rollback(driver.request_rollback(good, to=f"CR-{good.number}"), good)


def overtake_rollback(driver):
    request = driver.request_rollback(driver.destination.find_rollback_target())
    driver.deploy(driver.build(ARTIFACTS))
    assert driver.reevaluate(request).state == "superseded"


def return_to_rolled_back_state(driver):
    second = driver.destination.attempts[-1]
    driver.roll_back()
    driver.deploy_rollback(driver.request_rollback(second, to="1.2.0"), second)
    driver.roll_back()


def roll_back_promotion_of_older_content(driver):
    driver.deploy(1)
    with driver.fire_alert() as automatic:
        assert automatic is None
    target = driver.destination.find_rollback_target()
    request = driver.request_rollback(target)
    risks = driver.company.read_api(f"change-requests/{request.number}/")["risks"]
    assert "rolled_back_state" in {risk["code"] for risk in risks}
    driver.deploy_rollback(request, target)


def roll_back_older_release_that_changed_one_artifact(driver):
    driver.deploy(driver.build(["worker"]))
    driver.deploy(2)
    driver.roll_back()


def roll_back_past_promotion_of_older_content(driver):
    driver.deploy(1)
    driver.quarantine("api", 1)
    driver.deploy(driver.build(["api"]))
    assert driver.destination.find_rollback_target() is None
    driver.roll_back()


def roll_back_after_retirement(driver):
    driver.retire("worker")
    driver.deploy(driver.build(["api"]))
    driver.roll_back()


def roll_back_commit_of_retired_artifact(driver):
    driver.deploy(driver.build(["api"]))
    driver.retire("api")
    driver.roll_back()


def roll_back_failed_release_of_retired_artifact(driver):
    driver.deploy(driver.build(["api"]), ERRORED, has_values=True)
    driver.retire("api")
    driver.check(*FAST_CHECKS, *SLOW_CHECKS)
    driver.roll_back()


def roll_back_past_release_of_retired_artifact(driver):
    driver.deploy(driver.build(["api"]), ERRORED)
    driver.retire("api")
    assert driver.destination.find_rollback_target() is driver.destination.history[0]
    driver.roll_back()


def repeat_failed_rollback_of_retired_artifact(driver):
    driver.deploy(driver.build(["api"]), has_values=True)
    driver.roll_back(ERRORED)
    driver.retire("api")
    driver.roll_back()


def fire_alert_after_rollback_of_failed_release(driver):
    driver.deploy(driver.build(["api"]), HALF_APPLIED)
    driver.roll_back()
    with driver.fire_alert() as automatic:
        assert automatic is None


def release_model_after_retirement(driver):
    driver.retire("worker")
    driver.deploy(driver.build([MODEL]), has_values=True)


def retire_model_everywhere(driver):
    driver.build([MODEL])  # the newest version always needs a card
    for name in ENVIRONMENTS:
        driver.name = name
        driver.retire(MODEL)


@pytest.mark.parametrize(
    ("environment", "sequence"),
    [
        (CLUSTER, roll_back_twice),
        (PIPELINE, stop_halfway),
        (PIPELINE, roll_back_half_applied_release),
        (CLUSTER, roll_back_restored_target),
        (PIPELINE, roll_back_hung_deployment),
        (PIPELINE, roll_back_commit_without_new_digests),
        (PIPELINE, roll_back_to_commit_of_another_artifact),
        (PIPELINE, roll_back_past_commit_without_new_digests),
        (PIPELINE, roll_back_past_release_that_ran_twice),
        (PIPELINE, overtake_rollback),
        (CLUSTER, return_to_rolled_back_state),
        (PIPELINE, roll_back_promotion_of_older_content),
        (CLUSTER, roll_back_older_release_that_changed_one_artifact),
        (PIPELINE, roll_back_older_release_that_changed_one_artifact),
        (CLUSTER, roll_back_past_promotion_of_older_content),
        (CLUSTER, roll_back_after_retirement),
        (PIPELINE, roll_back_commit_of_retired_artifact),
        (CLUSTER, roll_back_failed_release_of_retired_artifact),
        (PIPELINE, roll_back_failed_release_of_retired_artifact),
        (CLUSTER, roll_back_past_release_of_retired_artifact),
        (CLUSTER, repeat_failed_rollback_of_retired_artifact),
        (PIPELINE, repeat_failed_rollback_of_retired_artifact),
        (PIPELINE, fire_alert_after_rollback_of_failed_release),
        (CLUSTER, release_model_after_retirement),
        (CLUSTER, retire_model_everywhere),
    ],
)
def test_gatehouse_agrees_with_the_destination(driver, environment, sequence):
    driver.name = environment
    with driver.report_steps():
        sequence(driver)
        driver.check(*FAST_CHECKS, *SLOW_CHECKS)
