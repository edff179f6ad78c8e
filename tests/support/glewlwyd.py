"""Glewlwyd, a real OpenID Connect provider, on loopback.

with run_glewlwyd(tmp_path, redirect_uris=[callback_url]) as idp:
    idp.add_user("ada", groups=["platform"])
    create_provider(**idp.provider_fields, by=admin)
    idp.authorize(authorization_url, "ada")  # or idp.sign_in_browser(page, "ada")
"""

import json
import sqlite3
from contextlib import closing, contextmanager
from pathlib import Path

import httpx
import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from devkit.launcher.ports import free_port
from tests.support.loopback_server import run_server
from tests.support.programs import find_program

PROGRAM = find_program("glewlwyd")
requires_glewlwyd = pytest.mark.requires(
    PROGRAM,
    reason="Glewlwyd is not installed: apt-get install glewlwyd dbconfig-no-thanks",
    is_server=True,
)
CLIENT_ID, CLIENT_SECRET, PASSWORD = "gatehouse", "glewlwyd-client-secret", "password"
_SCHEMA = Path("/usr/share/dbconfig-common/data/glewlwyd/install/sqlite3")
_CONFIGURATION = """
port={port}
bind_address="127.0.0.1"
external_url="http://127.0.0.1:{port}"
login_url="login.html"
static_files_path="{web}"
static_files_mime_types=({{ extension=".html"; mime_type="text/html"; }});
api_prefix="api"
log_mode="console"
log_level="INFO"
cookie_secure=0
session_key="GLEWLWYD_SESSION"
admin_scope="g_admin"
profile_scope="g_profile"
user_module_path="/usr/lib/glewlwyd/user"
client_module_path="/usr/lib/glewlwyd/client"
user_auth_scheme_module_path="/usr/lib/glewlwyd/scheme"
plugin_module_path="/usr/lib/glewlwyd/plugin"
hash_algorithm="SHA512"
database={{ type="sqlite3"; path="{database}"; }};
"""
_LOGIN_PAGE = f"""<!DOCTYPE html>
<form><label>Provider username <input name="username"></label><button>Sign in at provider</button></form>
<script>
document.forms[0].onsubmit = async (event) => {{
  event.preventDefault();
  const send = (method, path, body) =>
    fetch(path, {{method, headers: {{"Content-Type": "application/json"}}, body: JSON.stringify(body)}});
  await send("POST", "/api/auth/", {{username: event.target.username.value, password: "{PASSWORD}"}});
  await send("PUT", "/api/auth/grant/{CLIENT_ID}", {{scope: "openid"}});
  location = new URLSearchParams(location.search).get("callback_url") + "&g_continue";
}};
</script>"""
"""Replaces Glewlwyd's large single-page application, and makes the same API calls."""


class Glewlwyd:
    """A running provider with one client."""

    def __init__(self, url, admin):
        self.url, self._admin = url, admin
        self.issuer = f"{url}/api/oidc"
        self.provider_fields = {
            "slug": "company", "name": "Company", "kind": "oidc", "issuer": self.issuer,
            "client_id": CLIENT_ID, "client_secret": CLIENT_SECRET, "scopes": "openid",
        }  # fmt: skip

    def _call(self, method, path, body):
        self._admin.request(method, path, json=body).raise_for_status()

    def configure(self, redirect_uris):
        self._call("POST", "auth/", {"username": "admin", "password": PASSWORD})
        key = rsa.generate_private_key(65537, 2048)
        pem = serialization.Encoding.PEM
        private = key.private_bytes(
            pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        )
        public = key.public_key().public_bytes(pem, serialization.PublicFormat.SubjectPublicKeyInfo)
        parameters = {
            "iss": self.issuer, "jwt-type": "rsa", "jwt-key-size": "256", "jwks-show": True,
            "key": private.decode(), "cert": public.decode(), "subject-type": "public",
            "access-token-duration": 3600, "refresh-token-duration": 3600, "code-duration": 600,
            "auth-type-code-enabled": True, "auth-type-token-enabled": False,
            "auth-type-id-token-enabled": True, "auth-type-password-enabled": False,
            "auth-type-client-enabled": False, "auth-type-refresh-enabled": True,
            "pkce-allowed": True, "name-claim": "mandatory", "email-claim": "mandatory",
            "claims": [
                {"name": claim, "user-property": source, "type": "string", "mandatory": True}
                for claim, source in {"groups": "groups", "preferred_username": "username"}.items()
            ],
        }  # fmt: skip
        self._call(
            "POST", "mod/plugin/", {"module": "oidc", "name": "oidc", "parameters": parameters}
        )
        self._call("PUT", "scope/openid", {"password_required": True, "scheme": {}})
        client = {
            "client_id": CLIENT_ID, "confidential": True, "password": CLIENT_SECRET, "enabled": True,
            "redirect_uri": list(redirect_uris), "authorization_type": ["code"], "scope": [],
            "token_endpoint_auth_method": ["client_secret_basic"],
        }  # fmt: skip
        self._call("POST", "client/", client)

    def add_user(self, username, **fields):
        """Add a user. ``fields`` are ``name``, ``email`` and ``groups``."""
        self._call("POST", "user/", {**_describe_user(username, fields), "password": PASSWORD})

    def update_user(self, username, **fields):
        self._call("PUT", f"user/{username}", _describe_user(username, fields))

    @contextmanager
    def _session(self, username):
        with httpx.Client(base_url=f"{self.url}/api/", trust_env=False) as user:
            user.post("auth/", json={"username": username, "password": PASSWORD}).raise_for_status()
            user.put(f"auth/grant/{CLIENT_ID}", json={"scope": "openid"}).raise_for_status()
            yield user

    def authorize(self, authorization_url, username):
        """Sign in as the user and return the URL that the provider redirects to."""
        with self._session(username) as user:
            return user.get(f"{authorization_url}&g_continue").headers["location"]

    def sign_in_browser(self, page, username):
        """Complete the sign-in form that a Playwright page is being sent to."""
        page.get_by_label("Provider username").fill(username)
        page.get_by_role("button", name="Sign in at provider").click()


def _describe_user(username, fields):
    defaults = {"name": username.title(), "email": f"{username}@example.com", "scope": ["openid"]}
    return {"username": username, "enabled": True, **defaults, **fields}


def _create_database(path):
    with closing(sqlite3.connect(path)) as database:
        database.executescript(f"PRAGMA synchronous=OFF; {_SCHEMA.read_text()}")
        groups = {"multiple": True, "read": True, "write": True}
        parameters = {"use-glewlwyd-connection": True, "data-format": {"groups": groups}}
        database.execute(
            "UPDATE g_user_module_instance SET gumi_parameters = ?", [json.dumps(parameters)]
        )
        database.commit()


@contextmanager
def run_glewlwyd(directory: Path, redirect_uris):
    """Start a provider that keeps its files in the directory."""
    port, database = free_port(), directory / "glewlwyd.db"
    _create_database(database)
    (directory / "login.html").write_text(_LOGIN_PAGE)
    configuration = directory / "glewlwyd.conf"
    configuration.write_text(_CONFIGURATION.format(port=port, database=database, web=directory))
    url = f"http://127.0.0.1:{port}"
    with (
        run_server([PROGRAM, "--config-file", configuration], port, directory / "glewlwyd.log"),
        httpx.Client(base_url=f"{url}/api/", trust_env=False) as admin,
    ):
        provider = Glewlwyd(url, admin)
        provider.configure(redirect_uris)
        yield provider
