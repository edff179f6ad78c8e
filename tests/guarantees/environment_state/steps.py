"""The steps of a random sequence. Each leaves no request open."""

from random import Random

from releases.models import ChangeRequest
from tests.guarantees.environment_state.driver import Driver
from tests.guarantees.environment_state.oracle import ARTIFACTS, SUCCEEDED, select_artifacts
from tests.guarantees.environment_state.surfaces import FAST_CHECKS, SLOW_CHECKS


def release(driver: Driver, random: Random):
    """Release new digests. A retired artifact can return this way."""
    driver.finish(_start_release(driver, random, ARTIFACTS), SUCCEEDED)


def fail_release(driver: Driver, random: Random):
    request = _start_release(driver, random, driver.destination.artifacts)
    driver.finish(request, random.choice(driver.target.failures))


def change_settings(driver: Driver, random: Random):
    """Change only the commit on the pipeline target, and only the values on the other."""
    if not _runs_quarantined_content(driver):
        artifacts = _choose_subset(random, driver.destination.artifacts)
        build = driver.build(artifacts, has_new_digests=False)
        driver.deploy(build, _choose_outcome(driver, random), has_values=True)


def redeploy(driver: Driver, random: Random):
    """Release a commit without new digests or values. Only the pipeline target changes."""
    if driver.destination.attempts[-1].state and not _runs_quarantined_content(driver):
        artifacts = _choose_subset(random, driver.destination.artifacts)
        driver.deploy(driver.build(artifacts, has_new_digests=False))


def promote_existing_build(driver: Driver, random: Random):
    """Promote an older build, one that failed, or one from the other environment."""
    build, destination = random.randint(1, len(driver.builds)), driver.destination
    contents = driver.get_contents(build)
    if destination.find_differences(contents) and not destination.quarantined & contents.items():
        driver.deploy(build)


def roll_back(driver: Driver, random: Random):
    driver.roll_back()


def fail_rollback(driver: Driver, random: Random):
    driver.roll_back(random.choice(driver.target.failures))


def roll_back_hung_deployment(driver: Driver, random: Random):
    hung = _start_release(driver, random, driver.destination.artifacts)
    driver.check(*FAST_CHECKS, random.choice(SLOW_CHECKS))
    try:
        target = driver.destination.find_rollback_target()
        request = driver.request_rollback(target)
    finally:
        driver.finish(hung, random.choice([SUCCEEDED, *driver.target.failures]))
    if request:
        driver.deploy_rollback(driver.reevaluate(request), target)


def roll_back_to_chosen_state(driver: Driver, random: Random):
    destination = driver.destination
    target = random.choice([entry for entry in destination.attempts if entry.state])
    if destination.find_differences(destination.predict_contents(target)):
        expected = None if destination.is_quarantined(target) else target
        if request := driver.request_rollback(expected, to=f"CR-{target.number}"):
            target = destination.find_good_equivalent(target)
            driver.deploy_rollback(request, target, _choose_outcome(driver, random))


def overtake_rollback(driver: Driver, random: Random):
    """Deploy a fix while a rollback waits. It may omit an artifact that the rollback would undo."""
    destination = driver.destination
    target = destination.find_rollback_target()
    if not (request := driver.request_rollback(target)):
        return
    undone = destination.find_differences(select_artifacts(destination.predict_contents(target)))
    omitted = random.choice([None, min(undone, default=None)])
    build = driver.build([name for name in ARTIFACTS if name != omitted])
    driver.deploy(build, has_values=True)
    state = driver.reevaluate(request).state
    assert (state == "superseded") == (omitted is None), f"The overtaken rollback is {state}"
    if omitted:
        driver.withdraw(request)


def fire_alert(driver: Driver, random: Random):
    """An alert must undo a plain release, and never more. It may leave anything else to a user."""
    destination = driver.destination
    last, target = destination.attempts[-1], destination.find_state_before_change()
    if not last.state and not destination.uncertain:
        return  # the target restored itself, so the alert is not about the last attempt
    is_plain = last.state and last.is_change and not (last.restores or last.is_revert)
    with driver.fire_alert() as request:
        if request:
            assert target, "The alert opened a rollback without a good state"
            assert not (last.restores and last.state), "The alert went back a second time"
            driver.deploy_rollback(request, target, only=destination.find_change_to_undo())
            driver.counts["automatic rollback"] += 1
        else:
            assert not (is_plain and destination.history[-2:] == [target, last]), "No rollback"


def quarantine(driver: Driver, random: Random):
    destination = driver.destination
    item = random.choice(
        sorted(select_artifacts(random.choice(destination.attempts[-2:]).sent).items())
    )
    if item not in destination.quarantined:
        driver.quarantine(*item)


def retire(driver: Driver, random: Random):
    if len(driver.destination.artifacts) > 1:
        driver.retire(random.choice(driver.destination.artifacts))


WEIGHTS = {
    release: 5,
    fail_release: 3,
    change_settings: 2,
    redeploy: 1,
    promote_existing_build: 1,
    roll_back: 4,
    fail_rollback: 2,
    roll_back_hung_deployment: 1,
    roll_back_to_chosen_state: 2,
    overtake_rollback: 1,
    fire_alert: 2,
    quarantine: 1,
    retire: 2,
}


def _start_release(driver: Driver, random: Random, artifacts) -> ChangeRequest:
    # With values, a model gets the deployed images, which must not be quarantined.
    has_values = random.random() < 0.4 and not _runs_quarantined_content(driver)
    build = driver.build(_choose_subset(random, artifacts))
    return driver.start_promotion(build, has_values=has_values)


def _runs_quarantined_content(driver: Driver) -> bool:
    return bool(driver.destination.quarantined & driver.destination.certain.items())


def _choose_subset(random: Random, artifacts) -> list[str]:
    return sorted(random.sample(artifacts, random.randint(1, len(artifacts))))


def _choose_outcome(driver: Driver, random: Random) -> str:
    return SUCCEEDED if random.random() < 0.75 else random.choice(driver.target.failures)
