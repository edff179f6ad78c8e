"""Settings shared by all environments. Installation-specific values come from environment variables."""

from pathlib import Path

from common.public_url import DEFAULT_PUBLIC_URL
from portal.settings.accounts import *
from portal.settings.connections import *
from portal.settings.env import env_bool, env_choice, env_int, env_list, env_str
from portal.settings.keys import *
from portal.settings.network import *
from portal.settings.paths import ASSETS_DIR, BASE_DIR
from portal.settings.pipelines import *
from portal.settings.sso import *
from portal.settings.storage import *

DEBUG = False
ALLOWED_HOSTS = env_list("ALLOWED_HOSTS", default="localhost,127.0.0.1,[::1]")
CSRF_TRUSTED_ORIGINS = env_list("CSRF_TRUSTED_ORIGINS")

INSTALLED_APPS = [
    "django.contrib.auth",
    "django.contrib.contenttypes",
    "django.contrib.humanize",
    "django.contrib.messages",
    "django.contrib.postgres",
    "django.contrib.sessions",
    "django.contrib.staticfiles",
    "allauth",
    "allauth.account",
    "allauth.mfa",
    "allauth.socialaccount",
    "allauth.usersessions",
    "django_filters",
    "django_htmx",
    "django_structlog",
    "drf_spectacular",
    "guardian",
    "rest_framework",
    "audit",
    "catalog",
    "catalog.secrets",
    "models_registry",
    "models_registry.inventory",
    "releases",
    "deployments",
    "deployments.admission",
    "deployments.manual_fixes",
    "deployments.advisories",
    "deployments.trains",
    "integrations",
    "integrations.notifications",
    "integrations.ci_identity",
    "integrations.alerts",
    "integrations.monitoring",
    "integrations.ci_gates",
    "integrations.git_providers",
    "integrations.github_app",
    "integrations.tickets",
    "integrations.sso",
    "integrations.directory",
    "assurance",
    "portal",
]

# The number of reverse proxies in front of the web process. Only that many X-Forwarded-For entries
# are trusted.
TRUSTED_PROXIES = env_int("TRUSTED_PROXIES", default=0, minimum=0)

MIDDLEWARE = [
    "portal.middleware.core.ClientAddressMiddleware",
    "django.middleware.security.SecurityMiddleware",
    "portal.middleware.core.ContentPolicyMiddleware",
    "django.middleware.clickjacking.XFrameOptionsMiddleware",
    "portal.api.middleware.ProblemMiddleware",
    "portal.api.unknown_parameters.UnknownParametersMiddleware",
    "whitenoise.middleware.WhiteNoiseMiddleware",
    "portal.middleware.core.SessionMiddleware",
    "django.middleware.common.CommonMiddleware",
    "django.middleware.csrf.CsrfViewMiddleware",
    "portal.middleware.core.AuthenticationMiddleware",
    "portal.time_zone.TimeZoneMiddleware",
    "portal.middleware.session_expiry.SessionExpiryMiddleware",
    "portal.middleware.temporary_passwords.TemporaryPasswordMiddleware",
    "portal.accounts.middleware.MfaRequiredMiddleware",
    "portal.accounts.middleware.SessionListMiddleware",
    "portal.middleware.core.MessageMiddleware",
    "portal.middleware.request_log.RequestLogMiddleware",
    "portal.middleware.core.BodySizeMiddleware",
    "portal.middleware.core.OriginMiddleware",
    "django_htmx.middleware.HtmxMiddleware",
    "allauth.account.middleware.AccountMiddleware",
    "catalog.secrets.exposed.masking.MaskingMiddleware",
    "portal.api.idempotency.IdempotencyMiddleware",
]
RELOAD_EXPOSED_NAMES = True

ROOT_URLCONF = "portal.urls"
WSGI_APPLICATION = "portal.wsgi.application"

TEMPLATES = [
    {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "DIRS": [ASSETS_DIR / "templates"],
        "APP_DIRS": True,
        "OPTIONS": {
            "builtins": [f"catalog.templatetags.{name}" for name in ("ui", "values", "layout")],
            "context_processors": [
                "django.template.context_processors.request",
                "django.contrib.auth.context_processors.auth",
                "django.contrib.messages.context_processors.messages",
                "portal.context_processors.navigation",
                "assurance.integrity.banner.log_alarms",
            ],
        },
    },
]

FORM_RENDERER = "catalog.forms.renderer.Renderer"


CSRF_COOKIE_SAMESITE = "Lax"
SECURE_CONTENT_TYPE_NOSNIFF = True
SECURE_REFERRER_POLICY = "same-origin"
X_FRAME_OPTIONS = "DENY"

LANGUAGE_CODE = "en"
TIME_ZONE = "UTC"
USE_I18N = False  # English only; avoids a language lookup for every URL.
USE_TZ = True

STATIC_URL = "/static/"
# In the wheel, the app directories finder already finds portal/static.
STATICFILES_DIRS = [BASE_DIR / "static"] if ASSETS_DIR == BASE_DIR else []
STATIC_ROOT = Path(env_str("STATIC_ROOT", default=str(BASE_DIR / "staticfiles")))
EVIDENCE_MAX_BYTES = env_int("EVIDENCE_MAX_BYTES", default=32 * 1024 * 1024)
# Custom evidence kinds that add to or replace the built-in ones: kind → dotted path.
EVIDENCE_PARSERS: dict[str, str] = {}
DATA_UPLOAD_MAX_MEMORY_SIZE = 2 * 1024 * 1024
# A model card form has up to 300 rows per table, with one field per column.
DATA_UPLOAD_MAX_NUMBER_FIELDS = 8000
# Some builds write one report file per test class.
DATA_UPLOAD_MAX_NUMBER_FILES = 5000
FILE_UPLOAD_MAX_MEMORY_SIZE = 1024 * 1024

REST_FRAMEWORK = {
    "DEFAULT_AUTHENTICATION_CLASSES": [
        "catalog.api.authentication.TokenAuthentication",
        "rest_framework.authentication.SessionAuthentication",
    ],
    "DEFAULT_PERMISSION_CLASSES": [
        "rest_framework.permissions.IsAuthenticated",
        "catalog.api.authentication.HasTokenScope",
    ],
    "DEFAULT_PARSER_CLASSES": ["portal.api.parsers.StrictJSONParser"],
    "DEFAULT_RENDERER_CLASSES": ["portal.api.renderers.OrjsonRenderer"],
    "DEFAULT_METADATA_CLASS": "portal.api.metadata.MinimalMetadata",
    "DEFAULT_PAGINATION_CLASS": "portal.api.pagination.CursorPagination",
    "DEFAULT_FILTER_BACKENDS": ["django_filters.rest_framework.DjangoFilterBackend"],
    "DEFAULT_SCHEMA_CLASS": "portal.api.list_schema.ListSchema",
    "DEFAULT_THROTTLE_CLASSES": ["portal.api.throttling.AccountThrottle"],
    "DEFAULT_THROTTLE_RATES": {"account": env_str("API_THROTTLE", default="3000/min")},
    "DEFAULT_VERSIONING_CLASS": None,
    "EXCEPTION_HANDLER": "portal.api.errors.exception_handler",
    "PAGE_SIZE": 50,
    "TEST_REQUEST_DEFAULT_FORMAT": "json",
    "UNAUTHENTICATED_USER": "django.contrib.auth.models.AnonymousUser",
}
# The thread count of each web process. At most half wait in long polls that the server does not hold.
WEB_THREADS = env_int("WEB_THREADS", default=4)
# Longer than the idle timeout of common load balancers. Google's is 600 seconds.
WEB_KEEP_ALIVE_SECONDS = env_int("WEB_KEEP_ALIVE_SECONDS", default=620, minimum=0)
VERDICT_WAITERS = max(1, WEB_THREADS // 2)
SPECTACULAR_SETTINGS = {
    "TITLE": "Gatehouse",
    "DESCRIPTION": (
        "The Gatehouse REST API manages releases, evidence, policies, approvals and "
        "deployments. Timestamps are in UTC. A timestamp without a time zone is interpreted "
        "as UTC, and the response reports this in the `understood` field."
    ),
    "VERSION": "0.7.0",
    "OAS_VERSION": "3.1.0",
    "SERVE_INCLUDE_SCHEMA": False,
    "SCHEMA_PATH_PREFIX": "/api/v1",
    "COMPONENT_SPLIT_REQUEST": True,
    "ENUM_GENERATE_CHOICE_DESCRIPTION": False,
    "POSTPROCESSING_HOOKS": ["portal.api.openapi.add_common_responses"],
    "PATH_CONVERTER_OVERRIDES": {
        "api_number": {"type": "string", "pattern": "^(CR-)?[0-9]{1,19}$"},
        "api_name": {"type": "string", "minLength": 1, "maxLength": 300},
    },
}

SECURE_CSP = {
    "default-src": ["'none'"],
    "script-src": ["'self'"],
    "style-src": ["'self'"],
    "img-src": ["'self'", "data:"],
    "font-src": ["'self'"],
    "connect-src": ["'self'"],
    "form-action": ["'self'"],
    "frame-ancestors": ["'none'"],
    "base-uri": ["'none'"],
}

# Functions that list the in-progress work started by an account or token, as dotted paths.
# "built-in" stands for those that the apps register (common/hooks.py).
UNDER_WAY = ["built-in"]

# The transparency log (docs/administration/witnesses.md). The signer and sequencer read these
# variables directly.
DATABASE_SIGNER_URL = env_str("DATABASE_SIGNER_URL", default="")
# A tlog-policy file that lists the witnesses and their quorum. Empty disables witnessing.
WITNESS_POLICY_FILE = env_str("WITNESS_POLICY_FILE", default="")
# An RFC 3161 timestamp authority, and a PEM file with its trusted root certificates.
TIMESTAMP_URL = env_str("TIMESTAMP_URL", default="")
TIMESTAMP_ROOTS_FILE = env_str("TIMESTAMP_ROOTS_FILE", default="")
# Additional checkpoint destinations: email recipients, a Git working copy and an append-only store.
# Each is disabled when empty.
CHECKPOINT_MAIL_TO = env_list("CHECKPOINT_MAIL_TO")
CHECKPOINT_GIT_DIRECTORY = env_str("CHECKPOINT_GIT_DIRECTORY", default="")
CHECKPOINT_STORE = env_str(
    "CHECKPOINT_STORE", default="audit.fallbacks.directory.AppendOnlyDirectory"
)
CHECKPOINT_STORE_PLACE = env_str("CHECKPOINT_STORE_PLACE", default="")
# S3-compatible storage for audit.fallbacks.locked_bucket.LockedBucket. An empty endpoint means AWS.
CHECKPOINT_S3_ENDPOINT = env_str("CHECKPOINT_S3_ENDPOINT", default="")
CHECKPOINT_S3_REGION = env_str("CHECKPOINT_S3_REGION", default="us-east-1")
CHECKPOINT_S3_CREDENTIALS_FILE = env_str("CHECKPOINT_S3_CREDENTIALS_FILE", default="")
CHECKPOINT_S3_CA_FILE = env_str("CHECKPOINT_S3_CA_FILE", default="")
CHECKPOINT_S3_LOCK_MODE = env_choice(
    "CHECKPOINT_S3_LOCK_MODE", ("COMPLIANCE", "GOVERNANCE"), default="COMPLIANCE"
)
CHECKPOINT_S3_LOCK_DAYS = env_int("CHECKPOINT_S3_LOCK_DAYS", default=400, minimum=1)
# The bearer token for /metrics. Clients on the same host need no token.
METRICS_TOKEN = env_str("METRICS_TOKEN", default="")
# A directory of additional control catalogs (docs/guides/compliance.md).
CONTROLS_DIR = env_str("CONTROLS_DIR", default="")

# A backup is overdue after this long without `manage.py note_backup`. 0 disables the check.
BACKUP_MAX_AGE_HOURS = env_int("BACKUP_MAX_AGE_HOURS", default=26, minimum=0)

# MLflow (docs/integrations/mlflow.md). The credentials directory contains tracking server credentials and
# webhook secrets.
MODEL_REGISTRY_CLIENT = "models_registry.clients.registries.mlflow.client.connect"
MLFLOW_TRACKING_URI = env_str("MLFLOW_TRACKING_URI", default="")  # For the demo only.
MLFLOW_CREDENTIALS_DIR = env_str("MLFLOW_CREDENTIALS_DIR", default="")
MLFLOW_CA_FILE = env_str("MLFLOW_CA_FILE", default="")
# The interval between full registry syncs, and the lease duration for a sync.
MODELS_SYNC_SECONDS = env_int("MODELS_SYNC_SECONDS", default=60)
MODELS_LEASE_SECONDS = env_int("MODELS_LEASE_SECONDS", default=300)
# Email addresses and logins of coding agents, in addition to the built-in ones.
CODING_AGENTS = env_list("CODING_AGENTS")
MERGE_COMMITTERS = env_list("MERGE_COMMITTERS")
# If MLflow is unavailable before a deployment, its last successful result stays valid for this
# long.
MODELS_BELIEVED_SECONDS = env_int("MODELS_BELIEVED_SECONDS", default=900)
MODEL_FILES_MAX_BYTES = env_int("MODEL_FILES_MAX_BYTES", default=2 * 1024 * 1024 * 1024)
# A model version is fully imported when its run ends, or after this timeout.
MODEL_RUN_PATIENCE_SECONDS = env_int("MODEL_RUN_PATIENCE_SECONDS", default=600)
# ACCOUNT/ROLE patterns of the AWS roles whose callers cannot choose their session name.
SAGEMAKER_TRUSTED_ROLES = env_list("SAGEMAKER_TRUSTED_ROLES")

# Retraining: the worker's lease duration, the polling interval, the initial retry delay, and the
# wait before checking the outcome of an unconfirmed call.
RETRAINING_LEASE_SECONDS = env_int("RETRAINING_LEASE_SECONDS", default=120)
RETRAINING_LOOK_SECONDS = env_int("RETRAINING_LOOK_SECONDS", default=30)
RETRAINING_RETRY_SECONDS = env_int("RETRAINING_RETRY_SECONDS", default=10)
RETRAINING_SETTLE_SECONDS = env_int("RETRAINING_SETTLE_SECONDS", default=60)

# Extra sections of a model version's page, listed like UNDER_WAY: (version, caller) -> section or None.
MODEL_VERSION_SECTIONS = ["built-in"]
# The model card review interval in months, by risk tier (docs/reference/models.md).
MODEL_CARD_REVIEW_MONTHS = {"critical": 3, "high": 6, "medium": 12, "low": 24}

CLUSTER_CLIENT = "deployments.clients.kubernetes.connect"
KUBERNETES_CREDENTIALS_DIR = env_str("KUBERNETES_CREDENTIALS_DIR", default="")
CARRY_OUT_LEASE_SECONDS = env_int("CARRY_OUT_LEASE_SECONDS", default=30)
# How long a pipeline run that passed a CI gate may block the queue without reporting its result.
GATE_RUN_TIMEOUT_SECONDS = env_int("GATE_RUN_TIMEOUT_SECONDS", default=1800)
# The number of attempts when a target does not respond, and the initial delay, which doubles each
# time.
CARRY_OUT_TRIES = env_int("CARRY_OUT_TRIES", default=0)
CARRY_OUT_RETRY_SECONDS = env_int("CARRY_OUT_RETRY_SECONDS", default=5)
# How long a new pod may fail to start before the rollout fails. Allows for a transient crash.
CARRY_OUT_PATIENCE_SECONDS = env_int("CARRY_OUT_PATIENCE_SECONDS", default=60)
# How long new pods must stay ready before the rollout succeeds. Catches crashes shortly after
# startup.
CARRY_OUT_STEADY_SECONDS = env_int("CARRY_OUT_STEADY_SECONDS", default=10)
# A directory of signing secrets for webhook executors. Deployment targets refer to them by file
# name.
WEBHOOK_SECRETS_DIR = env_str("WEBHOOK_SECRETS_DIR", default="")
# Audit log streaming (docs/guides/audit-log.md): a directory of secrets and certificates for
# destinations. Only the streamer reads it, and only the streamer writes JSON Lines files to
# STREAMING_ROOT.
STREAMING_SECRETS_DIR = env_str("STREAMING_SECRETS_DIR", default=WEBHOOK_SECRETS_DIR)
# A directory of CI tokens and webhook secrets for retraining triggers.
RETRAINING_SECRETS_DIR = env_str("RETRAINING_SECRETS_DIR", default=WEBHOOK_SECRETS_DIR)
# A directory of chat webhook URLs and webhook signing secrets (docs/integrations/notifications.md).
NOTIFICATION_SECRETS_DIR = env_str("NOTIFICATION_SECRETS_DIR", default=WEBHOOK_SECRETS_DIR)
# A directory of secrets for verifying requests from CI systems (docs/integrations/ci-gates.md).
# Read by the web process.
GATE_SECRETS_DIR = env_str("GATE_SECRETS_DIR", default=NOTIFICATION_SECRETS_DIR)
# Who may bind a secret file that is unused and not named after a project (docs/administration/secrets.md).
SECRETS_FIRST_USE = env_choice(
    "SECRETS_FIRST_USE", ("projects", "administrators"), default="projects"
)
# The demo stores notifications instead of sending them: the dotted path of a function that takes
# (channel, receiver, messages).
MESSAGES_STAY_IN = ""
MAILBOX_ADDRESS_SUFFIX = ""  # email to other addresses is sent
MAILBOX_URL = ""
MAILBOX_ROOT = ""
# The directory with the demo's Git repositories. Without it, GitOps targets cannot use file:// URLs.
GITOPS_LOCAL_ROOT = ""
STREAMING_ROOT = env_str("STREAMING_ROOT", default=str(BASE_DIR / ".gatehouse" / "stream"))
# Alert thresholds for a streaming destination: the delivery lag and the number of undelivered
# events.
STREAMING_ALARM_SECONDS = env_int("STREAMING_ALARM_SECONDS", default=900, minimum=1)
STREAMING_ALARM_DEAD_LETTERS = env_int("STREAMING_ALARM_DEAD_LETTERS", default=10, minimum=0)
# The demo's sandbox cluster, and the schema owner's database URL, used only by `migrate` and the
# demo loader.
SANDBOX_CLUSTER_URL = env_str("SANDBOX_CLUSTER_URL", default="")
SANDBOX_CLUSTER_CREDENTIALS = env_str("SANDBOX_CLUSTER_CREDENTIALS", default="")
DATABASE_OWNER_URL = env_str("DATABASE_OWNER_URL", default="")
PUBLIC_URL = env_str("PUBLIC_URL", default=DEFAULT_PUBLIC_URL)

SILENCED_SYSTEM_CHECKS = ["guardian.W001"]  # The anonymous user is disabled on purpose.

LOGGING_CONFIG = None
from portal.runtime.logging import configure_logging  # noqa: E402 -- independent of the settings above

configure_logging(
    as_json=env_bool("LOG_JSON", default=False), level=env_str("LOG_LEVEL", default="INFO")
)
