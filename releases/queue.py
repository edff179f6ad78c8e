"""Enqueue the background tasks for change requests."""

from catalog.nudges import nudge

CARRY_OUT = "deployments.carry_out"
REEVALUATE = "releases.reevaluate"
DRY_RUN = "deployments.dry_run"
JUDGE_VERSION = "deployments.judge_version"


def nudge_carry_out(number: int) -> None:
    """Enqueue the deployment of the change request."""
    nudge(CARRY_OUT, number)


def nudge_reevaluation(number: int) -> None:
    """Enqueue a re-evaluation of the change request."""
    nudge(REEVALUATE, number)


def nudge_dry_run(number: int) -> None:
    """Enqueue a dry run against the deployment target."""
    nudge(DRY_RUN, number)


def nudge_judging(artifact_version_id: int) -> None:
    """Enqueue a check of whether this version still passes its gates where it is deployed."""
    nudge(JUDGE_VERSION, artifact_version_id)
