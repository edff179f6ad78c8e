"""Validate that KServe can load a model from a storage URI.

KServe's admission webhook accepts ``mlflow-artifacts:/…``, because it treats a URI without ``://``
as a path, and the pod fails later. Gatehouse reports this during planning instead.
"""

import re

LOADABLE = (
    "gs", "hdfs", "hf", "http", "https", "oci", "oci+fetch", "oci+native", "pvc", "s3", "webhdfs",
)  # fmt: skip
_OBJECT_STORES = "s3://, gs://, oci://, hf://, pvc:// or https://"
_SCHEME = re.compile(r"([A-Za-z][A-Za-z0-9+.-]*):")
_USER = re.compile(r"//[^/@]*@")

_WITH_MLFLOW = (
    "its files are served by the MLflow server, which KServe cannot download from. Configure an "
    f"artifact location that the cluster can access ({_OBJECT_STORES}) and register the version "
    "again"
)
_INSIDE_MLFLOW = (
    "the URI is an MLflow reference, not a storage location. Register the version from a "
    f"location that the cluster can access ({_OBJECT_STORES})"
)
_ON_A_MACHINE = (
    "the URI is a local path that cluster nodes cannot access. Upload the model to shared "
    f"storage ({_OBJECT_STORES}) and register the version again"
)
_WHY_NOT = {
    "mlflow-artifacts": _WITH_MLFLOW,
    "mlflow": _WITH_MLFLOW,
    "models": _INSIDE_MLFLOW,
    "runs": _INSIDE_MLFLOW,
    "file": _ON_A_MACHINE,
    "dbfs": (
        f"KServe does not support the Databricks file system. Copy the model to {_OBJECT_STORES} "
        "and register it from there"
    ),
}
for _azure in ("abfs", "abfss", "wasb", "wasbs"):
    _WHY_NOT[_azure] = (
        "KServe supports Azure storage only through HTTPS blob URLs. Register the version "
        "with https://ACCOUNT.blob.core.windows.net/…"
    )


def why_not_loadable(uri: str) -> str:
    """Return why KServe cannot load the URI, as a sentence fragment, or an empty string if it can."""
    if not uri:
        return f"it was registered without a URI. Register a version with one ({_OBJECT_STORES})"
    match = _SCHEME.match(uri)
    if match is None or re.match(r"[A-Za-z]:[\\/]", uri):
        return _ON_A_MACHINE
    scheme = match[1].lower()
    if scheme in _WHY_NOT:
        return _WHY_NOT[scheme]
    if scheme not in LOADABLE or not uri[match.end() :].startswith("//"):
        return f"KServe does not support the {scheme}: scheme. Use {_OBJECT_STORES}"
    if _USER.search(uri):
        return (
            "the URI contains a username or password, which would be visible in the cluster. "
            "Register it without credentials, and give KServe a secret through its service "
            "account"
        )
    return ""
