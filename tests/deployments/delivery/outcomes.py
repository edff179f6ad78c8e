"""What each executor does with each kind of artifact. tests/cluster/test_every_artifact.py checks it."""

APPLIED, REFUSED, SKIPPED, UNVERIFIED = "applied", "refused", "not_applied", "not_compared"

KINDS = ("image", "model", "prompt", "hosted_model", "dataset", "package", "chart", "file")
OUTCOMES = {
    "kubernetes": (APPLIED, APPLIED, APPLIED, SKIPPED, SKIPPED, SKIPPED, SKIPPED, SKIPPED),
    "helm": (APPLIED, APPLIED, APPLIED, SKIPPED, SKIPPED, SKIPPED, APPLIED, SKIPPED),
    "gitops": (APPLIED, APPLIED, APPLIED, SKIPPED, SKIPPED, SKIPPED, REFUSED, SKIPPED),
    "alias": (SKIPPED, APPLIED, APPLIED, UNVERIFIED, SKIPPED, SKIPPED, SKIPPED, SKIPPED),
    "sagemaker": (REFUSED, APPLIED, REFUSED, UNVERIFIED, SKIPPED, SKIPPED, SKIPPED, SKIPPED),
    "seldon": (REFUSED, APPLIED, REFUSED, UNVERIFIED, SKIPPED, SKIPPED, SKIPPED, SKIPPED),
    "lambda": (REFUSED, REFUSED, REFUSED, UNVERIFIED, SKIPPED, APPLIED, SKIPPED, SKIPPED),
    "pipeline": (UNVERIFIED,) * 8,
    "webhook": (UNVERIFIED,) * 8,
    "manual": (UNVERIFIED,) * 8,
}
