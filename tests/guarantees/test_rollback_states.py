"""After any sequence of partial releases, a rollback returns to versions that ran together (G4, G9)."""

import random

import pytest

from catalog.errors import InvalidState
from tests.releases.history.conftest import deploy, scenario
from tests.releases.history.test_composed_rollbacks import quarantine
from tests.releases.history.test_rollbacks import rollback

__all__ = ["deploy", "scenario"]

ARTIFACTS = ("api", "worker", "fraud")
THROUGH_PINS = {"kind": "emergency", "incident": "INC-1"}


def read_versions(request):
    return {row.artifact.name: row for row in request.release.artifact_versions.all()}


def maybe_quarantine(running, previous, choices):
    if choices.random() < 0.3:
        quarantine(next(row for name, row in running.items() if row != previous[name]))


@pytest.mark.parametrize("seed", range(4))
def test_each_rollback_restores_the_state_before_the_last_change(scenario, deploy, seed):
    def release(names, **fields):
        versions = [
            scenario.model(name) if name == "fraud" else scenario.version(name) for name in names
        ]
        return read_versions(deploy(*versions, **THROUGH_PINS, **fields))

    def roll_back():
        if failures:  # the first rollback only undoes the failed attempts
            failures.clear()
            restored = read_versions(deploy(request=rollback(scenario)))
            assert restored.items() <= states[-1].items()
        running = states.pop()
        maybe_quarantine(running, states[-1], choices)
        assert running | read_versions(deploy(request=rollback(scenario))) == states[-1]

    failures = []
    choices, states = random.Random(seed), [release(ARTIFACTS)]
    for action in choices.choices(["deploy", "fail", "roll back"], [4, 1, 2], k=10):
        names = choices.sample(ARTIFACTS, choices.randint(1, 3))
        if action == "fail" and len(states) > 1:
            failures.append(release(names, result="failed"))
        elif action == "deploy" or len(states) == 1:
            states.append(states[-1] | release(names))
            failures.clear()
        else:
            roll_back()
    while len(states) > 1:
        roll_back()
    with pytest.raises(InvalidState, match="no earlier verified release"):
        rollback(scenario)
