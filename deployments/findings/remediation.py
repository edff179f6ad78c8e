"""Resolve a finding with a change request: revert the drift, or adopt the live state.

Both follow the current policy, including its gates and approvals.
"""

from catalog.actions.register_artifact_version import register_artifact_version
from catalog.errors import InvalidState
from catalog.models import Artifact, ArtifactVersion, Environment, User
from catalog.permissions import Permission
from deployments.findings.adoptions import submit_adoption
from deployments.findings.permissions import require_finding_permission
from deployments.findings.registry import get_finding_kinds
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.rollback import plan_redeployment
from deployments.models import Snapshot, Target
from deployments.observation.objects import ObservedImage
from models_registry.models import Finding, FindingState
from releases.actions.create_release import compute_content_digest, create_release
from releases.actions.submit import submit
from releases.models import ChangeKind, ChangeRequest, Release
from releases.quarantine.lookup import load_release_versions


def revert_drift(finding: Finding, *, reason: str, by: User) -> ChangeRequest:
    """Submit a request to redeploy the approved version.

    Raises:
        NotPermitted: without ``submit_change``.
        InvalidState: the finding is resolved or cannot be reverted, or the artifact was never deployed.
        AlreadyExists: the same request is already open.
        DomainError: ``submit`` rejects the request.
    """
    environment = _check_remediable(finding, capability="can_restore", verb="reverted", by=by)
    plan = plan_redeployment(environment, {str(finding.facts.get("artifact", ""))})
    return submit(plan, environment, kind=ChangeKind.ROLLBACK, reason=reason, by=by)


def adopt_live_state(finding: Finding, *, reason: str, by: User) -> ChangeRequest:
    """Submit a request to approve the running image.

    Registers the image and creates a release for it if needed, as the adopting user and with their
    permissions.

    Raises:
        NotPermitted: without ``submit_change``.
        InvalidState: the finding is resolved or cannot be adopted, or the running image is unknown.
        DomainError: registering the version, creating the release or submitting the request fails.
    """
    environment = _check_remediable(finding, capability="can_adopt", verb="adopted", by=by)
    name = str(finding.facts.get("artifact", ""))
    artifact = Artifact.objects.get(project=environment.project, name=name)
    image, digest = _get_running_image(environment, finding.place)
    known = ArtifactVersion.objects.filter(artifact=artifact, digest=digest)
    if label := finding.facts.get("version"):
        known = known.filter(version=label)
    version = known.select_related("artifact__project").first()
    if version is None:
        run = get_deployed_state(environment.pk).by_artifact.get(artifact.name)
        version, _ = register_artifact_version(
            environment.project,
            artifact=artifact.name,
            kind=artifact.kind,
            version=f"seen-{digest.removeprefix('sha256:')[:12]}",
            digest=digest,
            uri=image,
            # The reported digest of a folder leaves out what the deployed version excludes.
            exclude=artifact.versions.get(pk=run.version_id).excluded_paths if run else None,
            by=by,
        )
    versions = [version, *_find_required_companions(environment, version)]
    digest = compute_content_digest(versions)
    releases = Release.objects.filter(
        project=environment.project, content_digest=digest, composed_for=None
    )
    label = f"{artifact.name}-{version.version}"
    if len(versions) > 1:
        label = f"{label[:91]}-{digest.removeprefix('sha256:')[:8]}"
    release = releases.first() or create_release(
        environment.project,
        version=label[:100],
        artifact_versions=[version.pk for version in versions],
        notes=f"Adopted from the live state of {environment.name}.",
        by=by,
    )
    return submit_adoption(finding, release, environment, reason=reason, by=by)


def _check_remediable(finding: Finding, *, capability: str, verb: str, by: User) -> Environment:
    require_finding_permission(finding, Permission.SUBMIT_CHANGE, by)
    finding.refresh_from_db(fields=["state"])  # it may have been resolved while the form was open
    kind = get_finding_kinds().get(finding.kind)
    if finding.environment is None or kind is None or not getattr(kind, capability):
        raise InvalidState(f"This finding cannot be {verb} with a change request.")
    if finding.state == FindingState.SETTLED:
        raise InvalidState("The finding is already resolved.")
    return finding.environment


def _get_running_image(environment: Environment, location: str) -> tuple[str, str]:
    """Return the reference and digest of the image running at a location."""
    snapshot = Snapshot.objects.filter(environment=environment).first()
    images = snapshot.images if snapshot and snapshot.is_known else []
    candidates = {
        (image["image"].partition("@")[0], image["digest"])
        for image in images
        if image["digest"] and ObservedImage(**image).place == location
    }
    if len(candidates) != 1:
        raise InvalidState(
            f"Cannot identify a single image running in {location}. Try again after its pods have "
            "started, or its version has been imported."
        )
    return candidates.pop()


def _find_required_companions(
    environment: Environment, version: ArtifactVersion
) -> list[ArtifactVersion]:
    """Return the rest of the deployed release for Helm, which needs the chart and all of its images."""
    if not Target.objects.filter(environment=environment, executor="helm").exists():
        return []
    state = plan_redeployment(environment, {version.artifact.name}).state
    versions = load_release_versions(state.sources[version.artifact_id].release_id)
    return [row for row in versions if row.artifact_id not in {version.artifact_id, *state.retired}]
