"""`rediss://` verifies the server. The embedded Valkey is built without TLS, so it gets a TLS front."""

import os
import ssl
import subprocess
import sys
from contextlib import ExitStack
from urllib.parse import urlsplit

import pytest
import redis
from django.conf import settings
from kombu.exceptions import OperationalError

from common.connection_urls import require_verified_tls
from portal.celery import app
from portal.runtime.cache import FaultTolerantRedisCache
from tests.network.test_older_authorities import issue
from tests.support.forward_proxy import run_tls_front
from tests.support.full_stack import CHECKOUT


@pytest.fixture
def serve(ca):
    """Return a function that serves Valkey with a certificate for a host, and returns its URL."""
    port = urlsplit(settings.REDIS_URL).port
    with ExitStack() as stack:

        def start(host, context=None):
            front = stack.enter_context(run_tls_front(context or ca.server_context(host), port))
            return settings.REDIS_URL.replace("redis:", "rediss:").replace(f":{port}", f":{front}")

        yield start


def ping_with_celery(url):
    with app.connection_for_write(url) as broker:
        broker.ensure_connection(max_retries=0)
        assert broker.default_channel.client.ping()


def ping_with_redis(url):
    with redis.Redis.from_url(url, protocol=2) as client:
        assert client.ping()


def ping_with_cache(url):
    client = FaultTolerantRedisCache(url, settings.CACHES["default"])._cache.get_client()
    assert client.ping()
    client.connection_pool.disconnect()


CLIENTS = [ping_with_celery, ping_with_redis, ping_with_cache]


@pytest.mark.integration
@pytest.mark.parametrize("ping", CLIENTS)
def test_certificate_needs_no_authority_key_identifier(serve, tmp_path, monkeypatch, ping):
    """Google Memorystore's certificates have none (redis/redis-py#3685)."""
    create_context = ssl.create_default_context

    def create_strict_context(*args, **kwargs):  # the default since Python 3.13
        context = create_context(*args, **kwargs)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    monkeypatch.setattr(ssl, "create_default_context", create_strict_context)
    authority = issue(tmp_path, "ca", "-addext", "keyUsage=keyCertSign")
    options = ["-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "subjectAltName=IP:127.0.0.1"]
    options += ["-addext", "authorityKeyIdentifier=none", "-addext", "basicConstraints=CA:FALSE"]
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(issue(tmp_path, "server", *options), tmp_path / "server.key")
    url, errors = serve("127.0.0.1", context), (OperationalError, redis.ConnectionError)

    with pytest.raises(errors, match="Missing Authority Key Identifier"):
        ping(f"{url}?ssl_cert_reqs=required&ssl_ca_certs={authority}")
    ping(require_verified_tls(url, str(authority)))
    with pytest.raises(errors, match="CERTIFICATE_VERIFY_FAILED"):
        ping(require_verified_tls(url, str(issue(tmp_path, "other"))))


@pytest.mark.parametrize("ping", CLIENTS)
def test_certificate_and_host_name_are_verified(serve, ca, ping):
    url, errors = serve("127.0.0.1"), (OperationalError, redis.ConnectionError)
    ping(require_verified_tls(url, ca.file))
    with pytest.raises(errors, match="unable to get local issuer"):
        ping(require_verified_tls(url, ""))
    with pytest.raises(errors, match="mismatch"):
        ping(require_verified_tls(serve("other.test"), ca.file))
    ping(require_verified_tls(f"{url}?ssl_cert_reqs=none", ""))


def test_settings_apply_it_to_the_broker_and_the_cache(ca):
    script = "from portal.settings.connections import *; print(CELERY_BROKER_URL, CACHES)"
    variables = {
        "REDIS_URL": "rediss://a.test/0",
        "CACHE_URL": "rediss://b.test/1?db=2",
        "EXTRA_CA_FILE": ca.file,
    }
    urls = subprocess.check_output(
        [sys.executable, "-c", script], cwd=CHECKOUT, env=os.environ | variables, text=True
    )
    assert urls.count("ssl_cert_reqs=required&ssl_ca_certs=") == 2
