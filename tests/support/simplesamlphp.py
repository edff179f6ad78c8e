"""SimpleSAMLphp, a real SAML identity provider, on loopback."""

import html
import json
import os
import re
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

import httpx
import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from devkit.launcher.ports import free_port
from tests.support.loopback_server import run_server
from tests.support.programs import find_program

PHP = find_program("php")
_WWW = Path("/usr/share/simplesamlphp/www")
requires_simplesamlphp = pytest.mark.requires(
    PHP and _WWW.is_dir(),
    reason="SimpleSAMLphp is not installed: apt-get install simplesamlphp php-cli php-xml php-mbstring",
    is_server=True,
)
PASSWORD = "password"
PERSISTENT = "urn:oasis:names:tc:SAML:2.0:nameid-format:persistent"
TRANSIENT = "urn:oasis:names:tc:SAML:2.0:nameid-format:transient"


class SimpleSamlPhp:
    """A running provider. It rereads its files for each request, so tests can reconfigure it."""

    def __init__(self, directory, url):
        self.directory, self.url = directory, url
        self.issuer = f"{url}/idp"
        self.provider_fields = {
            "slug": "corp", "name": "Corp", "kind": "saml", "issuer": self.issuer,
            "metadata_url": f"{url}/saml2/idp/metadata.php",
        }  # fmt: skip

    def write(self, name, variable, value):
        (self.directory / f"{name}.json").write_text(json.dumps(value))
        (self.directory / f"{name}.php").write_text(
            f"<?php ${variable} = json_decode(file_get_contents(__DIR__ . '/{name}.json'), true);"
        )

    def set_users(self, **attributes_by_username):
        """Replace the users. The NameID is the ``id`` attribute."""
        users = {f"{name}:{PASSWORD}": values for name, values in attributes_by_username.items()}
        self.write("authsources", "config", {"users": {"0": "exampleauth:UserPass", **users}})

    def register(self, provider, **options):
        """Register Gatehouse as the only service provider."""
        service = {
            "AssertionConsumerService": provider.callback_url,
            "NameIDFormat": PERSISTENT,
            "simplesaml.nameidattribute": "id",
            **options,
        }
        self.write("saml20-sp-remote", "metadata", {provider.service_provider_id: service})

    def authorize(self, request_url, username):
        """Sign in as the user and return the fields that the browser would post to Gatehouse."""
        with httpx.Client(follow_redirects=True, trust_env=False) as browser:
            form = browser.get(request_url)
            credentials = {**_read_fields(form.text), "username": username, "password": PASSWORD}
            fields = _read_fields(browser.post(form.url, data=credentials).text)
        assert "SAMLResponse" in fields, (self.directory / "php.log").read_text()
        return fields


def _read_fields(page):
    fields = re.findall(r'type="hidden"\s+name="(\w+)"\s+value="([^"]*)"', page)
    return {name: html.unescape(value) for name, value in fields}


def write_key_pair(directory):
    """Give the provider a new signing key and certificate."""
    key, now = rsa.generate_private_key(65537, 2048), datetime.now(UTC)
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "idp")])
    certificate = x509.CertificateBuilder(
        name, name, key.public_key(), 1, now - timedelta(days=1), now + timedelta(days=1)
    ).sign(key, hashes.SHA256())
    pem = serialization.Encoding.PEM
    (directory / "idp.crt").write_bytes(certificate.public_bytes(pem))
    (directory / "idp.key").write_bytes(
        key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    )


@contextmanager
def run_simplesamlphp(directory: Path):
    """Start a provider that keeps its files in the directory."""
    port = free_port()
    provider = SimpleSamlPhp(directory, f"http://127.0.0.1:{port}")
    write_key_pair(directory)
    folders = ("certdir", "tempdir", "datadir", "metadatadir", "session.phpsession.savepath")
    provider.write("config", "config", {
        **dict.fromkeys(folders, f"{directory}/"),
        "baseurlpath": f"{provider.url}/", "secretsalt": "only-for-tests", "timezone": "UTC",
        "enable.saml20-idp": True, "module.enable": {"exampleauth": True},
        "session.cookie.secure": False, "admin.checkforupdates": False, "logging.handler": "errorlog",
    })  # fmt: skip
    hosted = {
        "host": "__DEFAULT__",
        "privatekey": "idp.key",
        "certificate": "idp.crt",
        "auth": "users",
    }
    provider.write("saml20-idp-hosted", "metadata", {provider.issuer: hosted})
    provider.set_users()
    command = [PHP, "-d", "opcache.enable=0", "-S", f"127.0.0.1:{port}", "-t", _WWW]
    environment = {**os.environ, "SIMPLESAMLPHP_CONFIG_DIR": str(directory)}
    with run_server(command, port, directory / "php.log", environment):
        yield provider
