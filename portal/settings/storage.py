"""Storage for static files, evidence, packs and the published log."""

from pathlib import Path
from typing import Any

from django.core.exceptions import ImproperlyConfigured

from common.storage.bucket import Bucket
from portal.settings.env import env_str
from portal.settings.paths import BASE_DIR

STORAGES: dict[str, Any] = {
    "default": {"BACKEND": "django.core.files.storage.InMemoryStorage"},
    "staticfiles": {"BACKEND": "portal.runtime.static_storage.StaticFilesStorage"},
    "evidence": {
        "BACKEND": "releases.evidence.storage.DurableFileSystemStorage",
        "OPTIONS": {
            "location": env_str("EVIDENCE_ROOT", default=str(BASE_DIR / ".gatehouse" / "evidence")),
            "file_permissions_mode": 0o440,
            "allow_overwrite": True,
        },
    },
}
PACKS_ROOT = env_str("PACKS_ROOT", default=str(BASE_DIR / ".gatehouse" / "packs"))
STORAGES["packs"] = {
    "BACKEND": "releases.evidence.storage.DurableFileSystemStorage",
    "OPTIONS": {
        "location": PACKS_ROOT,
        "file_permissions_mode": 0o440,
        "allow_overwrite": True,
    },
}

# The working directory for building evidence packs. Packs can be large, and /tmp may be in memory.
PACK_SCRATCH = env_str("PACK_SCRATCH", default=PACKS_ROOT)

# The published transparency log. The signer and sequencer read this variable directly.
LOG_ROOT = Path(env_str("LOG_ROOT", default=str(BASE_DIR / ".gatehouse" / "log")))
STORAGES["log"] = {
    "BACKEND": "releases.evidence.storage.DurableFileSystemStorage",
    "OPTIONS": {"location": str(LOG_ROOT), "file_permissions_mode": 0o644, "allow_overwrite": True},
}

# The local directories, which `migrate_storage` reads even when S3 is on.
LOCAL_STORAGES = {alias: STORAGES[alias] for alias in ("evidence", "packs", "log")}

# Whether processes compare their storage and keys with each other (portal/replicas/).
COMPARE_REPLICAS = True

# S3-compatible storage (docs/administration/storage.md). The signer and sequencer read these
# variables directly.
STORAGE_S3_BUCKET = env_str("STORAGE_S3_BUCKET", default="")
STORAGE_S3_ENDPOINT = env_str("STORAGE_S3_ENDPOINT", default="")
STORAGE_S3_REGION = env_str("STORAGE_S3_REGION", default="us-east-1")
STORAGE_S3_PREFIX = env_str("STORAGE_S3_PREFIX", default="")
STORAGE_S3_ACCESS_KEY_ID = env_str("STORAGE_S3_ACCESS_KEY_ID", default="")
STORAGE_S3_SECRET_ACCESS_KEY = env_str("STORAGE_S3_SECRET_ACCESS_KEY", default="")
STORAGE_S3_CA_FILE = env_str("STORAGE_S3_CA_FILE", default="")
try:
    STORAGE_BUCKET = Bucket.from_variables(env_str)
except ValueError as error:
    raise ImproperlyConfigured(str(error)) from error
if STORAGE_BUCKET:
    STORAGES |= {
        alias: {
            "BACKEND": "common.storage.s3.BucketStorage",
            "OPTIONS": {"bucket": STORAGE_BUCKET, "folder": alias},
        }
        for alias in LOCAL_STORAGES
    }
