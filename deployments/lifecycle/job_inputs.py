"""What a pipeline job reports about its command and files. It is stored in the deployment's step."""

from collections.abc import Iterable
from typing import Any, Final, TypedDict

from audit.recording.record import record
from catalog.models import Environment, User
from deployments.audit_events import DeploymentEvent
from deployments.models import Deployment, DeploymentState, DeploymentStep, StepType

FILE_WARNINGS_KEY: Final = "file_warnings"


class JobInputs(TypedDict, total=False):
    """The job's report.

    Attributes:
        command: a fingerprint, because the text can contain secrets.
        verified: the digests of the files that the job found in the release.
        differing: by artifact name, the digest of a local file that has only its name.
    """

    command: str
    verified: list[str]
    differing: dict[str, str]


def record_job_inputs(deployment: Deployment, inputs: JobInputs, *, by: User) -> dict[str, Any]:
    """Record the events for the release's files, and return the values to store in the step."""
    verified, differing = inputs.get("verified", []), inputs.get("differing", {})
    versions = deployment.change_request.release.artifact_versions.select_related("artifact")
    digests, warnings = [], []
    for version in versions if verified or differing else ():
        facts: dict[str, Any] = {"artifact": version.artifact.name, "digest": version.digest}
        if (local := differing.get(version.artifact.name, version.digest)) != version.digest:
            record(DeploymentEvent.FILE_DIFFERED, subject=deployment, by=by, local=local, **facts)
            warnings.append(
                f"The job's copy of {version.artifact.name} ({local[:19]}…) differed from the "
                f"release ({version.digest[:19]}…), and may have been deployed instead."
            )
        elif version.digest in verified:
            record(DeploymentEvent.FILE_VERIFIED, subject=deployment, by=by, **facts)
            digests.append(version.digest)
    values = {
        "command": inputs.get("command"),
        "verified_digests": digests,
        FILE_WARNINGS_KEY: warnings,
    }
    return {key: value for key, value in values.items() if value}


def get_file_warnings(steps: Iterable[DeploymentStep]) -> list[str]:
    return [warning for step in steps for warning in step.record.get(FILE_WARNINGS_KEY, ())]


def is_new_command(environment: Environment, release_id: int, fingerprint: str) -> bool:
    """Return whether the release is known to have been deployed only with other commands."""
    commands = DeploymentStep.objects.filter(
        verb=StepType.ATTEST,
        deployment__state=DeploymentState.SUCCEEDED,
        deployment__change_request__environment=environment,
        deployment__change_request__release=release_id,
    ).values_list("record", flat=True)
    known = {row["command"] for row in commands if "command" in row}
    return bool(known) and fingerprint not in known
