"""How far a deployed artifact version was verified."""

from typing import Final

from django.db.models import Exists, OuterRef, Q, TextChoices

from deployments.models import DeploymentStep, StepState, StepType

SOURCES_KEY: Final = "snapshot_sources"
"""Marks the step in which snapshot sources verified a deployment, and lists them."""


class DigestVerificationStatus(TextChoices):
    """The values double as badge names in ``catalog.templatetags.status_styles``."""

    COMPARED = "compared", "Compared by digest"
    PINNED = "address_pinned", "Pinned to a commit"
    UNVERIFIED_DIGEST = "digest_unverified", "Digest not verified"
    VERIFIED_BY_JOB = "verified_by_job", "Verified by the job"
    NOT_COMPARED = "not_compared", "Not verified"
    NOT_APPLIED = "not_applied", "Not applied"
    DRIFTED = "drifted", "Not running as approved"

    @property
    def is_verified(self) -> bool:
        """Whether the deployed content is known to be the approved content."""
        return self in {DigestVerificationStatus.COMPARED, DigestVerificationStatus.PINNED}

    @property
    def reason(self) -> str:
        """Why the artifact was not compared by digest; empty if it was."""
        return _REASONS.get(self, "")


_REASONS: Final = {
    DigestVerificationStatus.PINNED: "The model is loaded from a fixed commit. Its files were not hashed.",
    DigestVerificationStatus.UNVERIFIED_DIGEST: (
        "The model's files were not compared with its digest, or no longer match it. Files at a "
        "URI can change: import the model from a registry with readable files, or pin the URI."
    ),
    DigestVerificationStatus.NOT_COMPARED: "The deployed content was not compared with the approved digest.",
    DigestVerificationStatus.VERIFIED_BY_JOB: (
        "The pipeline job verified the file's digest before it deployed. The live state was not observed."
    ),
    DigestVerificationStatus.DRIFTED: (
        "This version was deployed, but was later replaced or observed not running. See the findings."
    ),
    DigestVerificationStatus.NOT_APPLIED: (
        "The deployment target did not apply this version, so it was not deployed. Bind or list it in "
        "the target, and request it again."
    ),
}

# A model server reports no digest: the one on its pods is Gatehouse's own annotation. It proves something
# only if the files were read at deployment time or the address cannot change. hf://owner/model:revision
# accepts a branch, tag or commit (kserve_storage.py in kserve/kserve), and only a commit is immutable.
MODEL_VERIFICATION_SQL: Final = f"""CASE
    WHEN a.kind IN ('model', 'prompt') AND EXISTS (
        SELECT FROM deployments_deploymentstep WHERE deployment_id = d.id AND record ? '{SOURCES_KEY}'
    ) THEN '{DigestVerificationStatus.COMPARED.value}'
    WHEN a.kind = 'prompt' AND NOT EXISTS (
        SELECT FROM models_registry_modelversion m
        WHERE m.artifact_version_id = v.id AND m.mismatch = ''
    ) THEN '{DigestVerificationStatus.UNVERIFIED_DIGEST.value}'
    WHEN a.kind <> 'model' OR v.uri ~ ('^oci.+@' || v.digest || '$')
        THEN '{DigestVerificationStatus.COMPARED.value}'
    WHEN EXISTS (
        SELECT FROM models_registry_modelversion m
        WHERE m.artifact_version_id = v.id AND m.digest_basis IN ('files', 'pinned')
            AND m.mismatch = ''
            AND m.confirmed_at >= d.started_at - interval '1 hour'
    ) THEN '{DigestVerificationStatus.COMPARED.value}'
    WHEN v.uri ~ '^hf://[^:]+:[0-9a-f]{{40}}$' THEN '{DigestVerificationStatus.PINNED.value}'
    ELSE '{DigestVerificationStatus.UNVERIFIED_DIGEST.value}'
END"""  # noqa: S608 -- only constants are interpolated
"""The verification of version ``v`` of artifact ``a`` if deployment ``d`` compared its workload."""


def was_verified() -> Exists:
    """Return the condition that a change request's deployment compared a digest or passed a check."""
    steps = DeploymentStep.objects.filter(
        ~Q(record__has_key="artifacts") | ~Q(record__artifacts=[]),
        ~Q(record__has_key=SOURCES_KEY) | Q(record__uncompared=[]),
        deployment__change_request=OuterRef("pk"),
        verb=StepType.VERIFY,
        state=StepState.DONE,
    )
    return Exists(steps)
