"""Outgoing HTTP requests and email."""

from django.core.exceptions import ImproperlyConfigured

from common.http.proxy import parse_exceptions, parse_proxy
from common.http.tls import check_ca_file
from common.oci.cloud_hosts import parse_identity_grants
from portal.settings.env import env_bool, env_int, env_list, env_str

# Non-public hosts that Gatehouse may send requests to, such as internal webhook executors.
OUTGOING_ALLOWED_HOSTS = env_list("OUTGOING_ALLOWED_HOSTS")
# The proxy for outgoing connections, and the hosts, domains and networks that bypass it.
OUTGOING_PROXY = env_str("OUTGOING_PROXY", default="")
OUTGOING_NO_PROXY = env_list("OUTGOING_NO_PROXY")
# A PEM file of CAs to trust in addition to the public CAs and the system's.
EXTRA_CA_FILE = env_str("EXTRA_CA_FILE", default="")
# The repositories that a project may read with Gatehouse's own cloud identity.
REGISTRY_IDENTITY_GRANTS = env_list("REGISTRY_IDENTITY_GRANTS")

# Invalid values fail at startup, not on the first request.
parse_proxy(OUTGOING_PROXY)
parse_exceptions(tuple(OUTGOING_NO_PROXY))
check_ca_file(EXTRA_CA_FILE)
parse_identity_grants(REGISTRY_IDENTITY_GRANTS)

MAIL_SERVER = {
    "host": env_str("EMAIL_HOST", default="localhost"),
    "port": env_int("EMAIL_PORT", default=25),
    "username": env_str("EMAIL_HOST_USER", default=""),
    "password": env_str("EMAIL_HOST_PASSWORD", default=""),
    "use_tls": env_bool("EMAIL_USE_TLS", default=False),
    "use_ssl": env_bool("EMAIL_USE_SSL", default=False),
    "timeout": 30,
}
MAILERS = {"default": {"BACKEND": "common.mail.backend.EmailBackend", "OPTIONS": MAIL_SERVER}}
DEFAULT_FROM_EMAIL = env_str("DEFAULT_FROM_EMAIL", default="gatehouse@localhost")
# With a token URL, Gatehouse signs in with XOAUTH2 and the client credentials grant.
EMAIL_OAUTH_TOKEN_URL = env_str("EMAIL_OAUTH_TOKEN_URL", default="")
EMAIL_OAUTH_CLIENT_ID = env_str("EMAIL_OAUTH_CLIENT_ID", default="")
EMAIL_OAUTH_CLIENT_SECRET = env_str("EMAIL_OAUTH_CLIENT_SECRET", default="")
EMAIL_OAUTH_SCOPE = env_str("EMAIL_OAUTH_SCOPE", default="")

if MAIL_SERVER["use_tls"] and MAIL_SERVER["use_ssl"]:
    raise ImproperlyConfigured(
        "Set only one of EMAIL_USE_TLS (STARTTLS, usually port 587) and EMAIL_USE_SSL (implicit "
        "TLS, usually port 465)."
    )
if EMAIL_OAUTH_TOKEN_URL and not (
    MAIL_SERVER["username"]
    and EMAIL_OAUTH_CLIENT_ID
    and EMAIL_OAUTH_CLIENT_SECRET
    and (MAIL_SERVER["use_tls"] or MAIL_SERVER["use_ssl"])
):
    raise ImproperlyConfigured(
        "EMAIL_OAUTH_TOKEN_URL requires EMAIL_HOST_USER, EMAIL_OAUTH_CLIENT_ID, "
        "EMAIL_OAUTH_CLIENT_SECRET, and either EMAIL_USE_TLS or EMAIL_USE_SSL."
    )
