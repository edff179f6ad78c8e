"""The procedures in docs/administration/key-rotation.md.

The signer key is tested in tests/audit/signer/, and the pack key in tests/audit/privacy/.
"""

import runpy
import signal
import subprocess
import tempfile
from contextlib import contextmanager
from io import StringIO
from itertools import pairwise
from pathlib import Path

import pytest
import redis
from allauth.mfa.models import Authenticator
from allauth.mfa.recovery_codes.internal.auth import RecoveryCodes
from allauth.mfa.totp.internal.auth import TOTP
from django.core.cache import cache
from django.core.management import CommandError, call_command
from django.db import OperationalError
from django.db.utils import ConnectionHandler
from kombu import Connection

from audit.doctor.privacy import check_personal_data
from catalog.actions.decide_config_change import approve_config_change
from catalog.secrets.actions import set_secret
from catalog.secrets.encryption import decrypt_secret
from catalog.secrets.models import SecretSource
from catalog.secrets.reference import SecretRef
from catalog.secrets.store import read_secret
from common.http.webhook_signing import SecretUnreadable
from deployments.actions.set_target import set_target
from deployments.executors.webhook.delivery import get_signing_key
from devkit.launcher.ports import free_port
from devkit.launcher.postgres import PostgresServer
from devkit.launcher.unprivileged import postgres_identity
from devkit.launcher.valkey import ValkeyServer
from portal.runtime.cache import FaultTolerantRedisCache
from tests.catalog.protection.helpers import proposed
from tests.catalog.secrets.test_integrations import WEBHOOK, store_key
from tests.support.api_clients import create_api_client

NEW = "new-key-0123456789-0123456789-0123456789"


def roll(*steps):
    """Yield the settings of the replicas that a client meets: during a restart, both alternate."""
    for before, after in pairwise(steps):
        yield from (before, after, before, after)


def reencrypt():
    out = StringIO()
    call_command("rewrap_subject_keys", stdout=out)
    return out.getvalue()


def test_secret_key(world, client, settings, monkeypatch):
    old, api = settings.SECRET_KEY, create_api_client(world.oskar)
    client.force_login(world.oskar)
    for key, fallbacks in roll((old, ""), (old, NEW), (NEW, old), (NEW, "")):
        monkeypatch.setenv("SECRET_KEY_FALLBACKS", fallbacks)
        settings.SECRET_KEY = key
        settings.SECRET_KEY_FALLBACKS = runpy.run_path("portal/settings/keys.py")[
            "SECRET_KEY_FALLBACKS"
        ]
        cache.clear()  # the copy of the session in the database is signed too
        assert client.get("/people/").status_code == 200, (key, fallbacks)
    assert api.get("/api/v1/projects/").status_code == 200

    settings.SECRET_KEY = f"{NEW}-without-fallback"
    assert client.get("/people/").status_code == 302


def test_privacy_key(world, settings):
    old = settings.PRIVACY_KEY
    ref = SecretRef(SecretSource.GATES, "key", world.project.pk)
    set_secret(world.project, name="key", value="v", by=world.oskar)
    TOTP.activate(world.oskar, "JBSWY3DPEHPK3PXP")
    codes = RecoveryCodes.activate(world.oskar).get_unused_codes()
    for keys in roll(old, f"{old} {NEW}", f"{NEW} {old}"):
        settings.PRIVACY_KEY = keys
        assert read_secret(ref) == "v"
        set_secret(world.project, name="other", value="w", by=world.oskar)

    settings.PRIVACY_KEY = NEW
    with pytest.raises(SecretUnreadable, match="Add the key that encrypted it"):
        read_secret(ref)
    with pytest.raises(CommandError, match="different PRIVACY_KEY"):
        reencrypt()
    settings.PRIVACY_KEY = f"{NEW} {old}"
    assert "and 3 secrets" in reencrypt()
    assert "0 keys and 0 secrets" in reencrypt()

    settings.PRIVACY_KEY = NEW
    assert read_secret(ref) == "v"
    assert check_personal_data().ok
    stored = {row.type: row for row in Authenticator.objects.filter(user=world.oskar)}
    assert decrypt_secret(stored["totp"].data["secret"]) == "JBSWY3DPEHPK3PXP"
    assert stored["recovery_codes"].wrap().get_unused_codes() == codes


def test_reencryption_names_secrets_that_no_key_decrypts(world, settings):
    old = settings.PRIVACY_KEY
    settings.PRIVACY_KEY = f"{NEW} {old}"
    secret, _ = set_secret(world.project, name="key", value="v", by=world.oskar)
    settings.PRIVACY_KEY = old
    with pytest.raises(CommandError, match=f"decrypts stored secret {secret.pk}"):
        reencrypt()


def test_proposal_approved_during_a_rotation_uses_the_new_key(cached_site, settings):
    store_key(cached_site, "first")
    target = set_target(cached_site.production, WEBHOOK, by=cached_site.admin)
    cached_site.protect()
    change = proposed(lambda: store_key(cached_site, "second"))
    settings.PRIVACY_KEY = f"{NEW} {settings.PRIVACY_KEY}"
    reencrypt()
    approve_config_change(change, by=cached_site.ada)
    settings.PRIVACY_KEY = NEW
    assert get_signing_key(target) == b"second"


@pytest.mark.django_db
def test_metrics_token(client, settings):
    def scrape(token):
        headers = {"Authorization": f"Bearer {token}"}
        return client.get("/metrics", headers=headers, REMOTE_ADDR="10.1.2.3").status_code

    settings.METRICS_TOKEN = "old\n\nnew"
    assert [scrape(token) for token in ("old", "new", "")] == [200, 200, 404]
    settings.METRICS_TOKEN = "new"
    assert [scrape(token) for token in ("old", "new")] == [404, 200]


@contextmanager
def running(server):
    with subprocess.Popen(
        server.command(), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    ) as process:
        try:
            server.wait_until_ready()
            yield server
        finally:
            process.send_signal(signal.SIGINT)


@pytest.fixture
def postgres():
    """A server of its own that asks the application role for its password."""
    identity = postgres_identity()
    with tempfile.TemporaryDirectory() as name:
        home = Path(name)
        server = PostgresServer(
            identity.data_directory(home), identity.socket_directory(home), durable=False
        )
        server.initialize()
        rules = "local all gatehouse_app scram-sha-256\nlocal all all trust\n"
        (server.data / "pg_hba.conf").write_text(rules)
        with running(server):
            yield server


@pytest.mark.django_db
def test_database_password(postgres, monkeypatch):
    def connect(password, fallback=""):
        monkeypatch.setenv("GATEHOUSE_DB_ROLE", "app")
        monkeypatch.setenv("DATABASE_URL", postgres.url(f"gatehouse_app:{password}", "postgres"))
        monkeypatch.setenv("DATABASE_PASSWORD_FALLBACK", fallback)
        databases = runpy.run_path("portal/settings/connections.py")["DATABASES"]
        connection = ConnectionHandler(databases)["default"]
        connection.ensure_connection()
        return connection

    with postgres.superuser() as admin:
        admin.execute("CREATE ROLE gatehouse_app LOGIN PASSWORD 'old'")
        opened_before = connect("old", "new")
        admin.execute("ALTER ROLE gatehouse_app PASSWORD 'new'")
    for connection in (opened_before, connect("old", "new"), connect("new")):
        assert connection.is_usable()
        connection.close()
    for fallback in ("", "wrong"):
        with pytest.raises(OperationalError, match="password authentication failed"):
            connect("old", fallback)


def test_redis_password(tmp_path):
    server = ValkeyServer(tmp_path, free_port(), "old", durable=False)
    server.configure()

    def use(password):
        url = server.url(0).replace(":old@", f":{password}@")
        FaultTolerantRedisCache(url, {}).set("password", password)
        assert FaultTolerantRedisCache(url, {}).get("password") == password
        with Connection(url) as broker, broker.SimpleQueue("work", no_ack=True) as queue:
            queue.put(password)
            assert queue.get_nowait().payload == password

    with running(server), redis.Redis.from_url(server.url(0)) as admin:
        admin.execute_command("ACL", "SETUSER", "default", ">new")
        for password in roll("old", "new"):
            use(password)
        admin.execute_command("ACL", "SETUSER", "default", "<old")
        use("new")
        with pytest.raises(redis.AuthenticationError), redis.Redis.from_url(server.url(0)) as stale:
            stale.ping()
