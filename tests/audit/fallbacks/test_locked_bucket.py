"""Checkpoint copies in an S3 bucket with Object Lock, tested against a local server."""

import itertools
import re
import socket
import ssl
from datetime import timedelta
from pathlib import Path

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError
from django.utils import timezone
from werkzeug.wrappers import Response

from audit.fallbacks import s3
from audit.fallbacks.distribution import distribute_checkpoint
from audit.fallbacks.locked_bucket import LockedBucket
from audit.fallbacks.port import NotKept
from audit.integrity.models import Alarm
from common.http import guard
from tests.audit.fallbacks.s3_server import KEY_ID, REGION, SECRET, S3Server, error
from tests.audit.sealed_log import SealedLog
from tests.audit.streaming.syslog_server import Authority

NAME = "0011223344556677/00000000000000000005"
KEY = f"gatehouse/{NAME}"
CHECKOUT = Path(__file__).resolve().parents[3]
NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def server():
    server = S3Server()
    server.client = boto3.client(
        "s3",
        endpoint_url=server.endpoint,
        region_name=REGION,
        aws_access_key_id=KEY_ID,
        aws_secret_access_key=SECRET,
        config=Config(proxies={}, s3={"addressing_style": "path"}),
    )
    yield server
    server.stop()


@pytest.fixture
def store(server, settings, tmp_path, monkeypatch):
    """The S3 server with a new empty bucket that Gatehouse is configured to use."""
    credentials = tmp_path / "credentials"
    credentials.write_text(
        f"[default]\naws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}\n"
    )
    bucket = f"checkpoints-{next(NUMBERS)}"
    settings.CHECKPOINT_STORE = "audit.fallbacks.locked_bucket.LockedBucket"
    settings.CHECKPOINT_STORE_PLACE = f"s3://{bucket}/gatehouse"
    settings.CHECKPOINT_S3_ENDPOINT = server.endpoint
    settings.CHECKPOINT_S3_REGION = REGION
    settings.CHECKPOINT_S3_CREDENTIALS_FILE = str(credentials)
    monkeypatch.setattr("botocore.retries.standard.ExponentialBackoff.delay_amount", lambda *_: 0)
    server.bucket = bucket
    make_bucket(server, bucket, is_locked=True)
    server.seen.clear()
    yield server
    server.rules.clear()


def make_bucket(store, name, *, is_locked):
    store.client.create_bucket(
        Bucket=name,
        ObjectLockEnabledForBucket=is_locked,
        CreateBucketConfiguration={"LocationConstraint": REGION},
    )


def put(settings, content=b"five\n"):
    LockedBucket(settings.CHECKPOINT_STORE_PLACE).put(NAME, content)


def versions(store):
    return store.client.list_object_versions(Bucket=store.bucket).get("Versions", [])


def test_checkpoint_is_locked_and_read_back(store, settings):
    put(settings)
    stored = store.client.get_object(Bucket=store.bucket, Key=KEY)
    assert stored["Body"].read() == b"five\n"
    assert stored["ObjectLockMode"] == "COMPLIANCE"
    days = (stored["ObjectLockRetainUntilDate"] - timezone.now()) / timedelta(days=1)
    assert 399 < days <= 400
    assert store.methods()[:4] == ["GET", "GET", "PUT", "GET"]
    [sent] = [request for request in store.seen if request.method == "PUT"]
    assert sent.headers["If-None-Match"] == "*"
    assert {"X-Amz-Checksum-Sha256", "Content-Md5"} <= set(sent.headers.keys())
    with pytest.raises(ClientError, match="AccessDenied"):
        store.client.delete_object(
            Bucket=store.bucket, Key=KEY, VersionId=versions(store)[0]["VersionId"]
        )


def test_lock_mode_and_retention_are_configurable(store, settings):
    settings.CHECKPOINT_S3_LOCK_MODE = "GOVERNANCE"
    settings.CHECKPOINT_S3_LOCK_DAYS = 30
    settings.CHECKPOINT_STORE_PLACE = f"s3://{store.bucket}"
    put(settings)
    stored = store.client.get_object(Bucket=store.bucket, Key=NAME)
    assert stored["ObjectLockMode"] == "GOVERNANCE"
    assert stored["ObjectLockRetainUntilDate"] < timezone.now() + timedelta(days=31)


def test_storing_same_checkpoint_is_idempotent(store, settings):
    put(settings)
    put(settings)
    assert len(versions(store)) == 1


def test_different_checkpoint_of_same_size_is_rejected(store, settings):
    put(settings)
    with pytest.raises(NotKept, match="contains a different checkpoint of the same size"):
        put(settings, b"other five\n")
    assert len(versions(store)) == 1


def test_concurrent_upload_of_different_checkpoint_is_detected(store, settings):
    def puts_first(request):
        if request.method == "PUT":
            store.rules.clear()
            store.client.put_object(Bucket=store.bucket, Key=KEY, Body=b"faster\n")

    store.rules.append(puts_first)
    with pytest.raises(NotKept, match="contains a different checkpoint of the same size"):
        put(settings)
    assert len(versions(store)) == 1


def test_bucket_without_object_lock_is_rejected_before_upload(store, settings):
    make_bucket(store, "unlocked", is_locked=False)
    settings.CHECKPOINT_STORE_PLACE = "s3://unlocked"
    with pytest.raises(NotKept, match="does not have Object Lock enabled"):
        put(settings)
    assert "Contents" not in store.client.list_objects_v2(Bucket="unlocked")


def test_missing_bucket_is_reported(store, settings):
    settings.CHECKPOINT_STORE_PLACE = "s3://no-such-bucket"
    with pytest.raises(NotKept, match=r"The bucket no-such-bucket at 127.* does not exist"):
        put(settings)


@pytest.mark.parametrize(
    ("method", "status", "code", "sentence"),
    [
        ("GET", 403, "AccessDenied", "denied access to this account"),
        ("PUT", 403, "AccessDenied", "denied access to this account"),
        ("GET", 403, "InvalidAccessKeyId", "does not recognize the access key"),
        ("GET", 403, "RequestTimeTooSkewed", "clock is out of sync"),
        ("GET", 400, "ExpiredToken", "session token .* has expired"),
        ("PUT", 500, "InternalError", "returned an error .500 InternalError: No"),
        ("GET", 503, "SlowDown", "returned an error .503 SlowDown: No"),
        ("GET", 302, "Found", "302"),
    ],
)
def test_s3_error_is_explained(store, settings, method, status, code, sentence):
    store.rules.append(lambda r: error(status, code) if r.method == method else None)
    with pytest.raises(NotKept, match=sentence):
        put(settings)


def test_wrong_secret_is_reported_without_leaking_it(store, settings, tmp_path):
    wrong = tmp_path / "wrong"
    wrong.write_text(
        f"[default]\naws_access_key_id = {KEY_ID}\naws_secret_access_key = another secret\n"
    )
    settings.CHECKPOINT_S3_CREDENTIALS_FILE = str(wrong)
    with pytest.raises(NotKept, match="rejected the secret key") as raised:
        put(settings)
    assert "another secret" not in str(raised.value)


def test_transient_s3_error_is_retried(store, settings):
    def fail_once(request):
        if request.method == "PUT":
            store.rules.clear()
            return error(500, "InternalError")
        return None

    store.rules.append(fail_once)
    put(settings)
    assert store.methods().count("PUT") == 2
    assert len(versions(store)) == 1


def test_unresponsive_store_fails_after_max_attempts(store, settings, monkeypatch):
    monkeypatch.setattr(guard, "READ_TIMEOUT_SECONDS", 0.1)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        settings.CHECKPOINT_S3_ENDPOINT = f"http://127.0.0.1:{silent.getsockname()[1]}"
        with pytest.raises(NotKept, match="did not respond"):
            put(settings)
        silent.settimeout(0.1)
        calls = 0
        while True:
            try:
                silent.accept()[0].close()
            except TimeoutError:
                break
            calls += 1
    assert calls == s3.MAX_ATTEMPTS


def test_upload_succeeds_without_conditional_write_support(store, settings):
    def reject_conditional_write(request):
        return error(501, "NotImplemented") if "If-None-Match" in request.headers else None

    store.rules.append(reject_conditional_write)
    put(settings)
    assert len(versions(store)) == 1


def test_store_that_ignores_lock_is_reported(store, settings):
    def drop_lock_headers(request):
        for name in list(request.environ):
            if name.startswith("HTTP_X_AMZ_OBJECT_LOCK"):
                del request.environ[name]

    store.rules.append(drop_lock_headers)
    with pytest.raises(NotKept, match=r"does not report .* as locked .*s3:GetObjectRetention"):
        put(settings)


def test_store_that_discards_upload_is_reported(store, settings):
    store.rules.append(lambda r: Response() if r.method == "PUT" else None)
    with pytest.raises(NotKept, match="although the upload succeeded"):
        put(settings)


def test_private_endpoint_requires_allowed_hosts_entry(store, settings):
    settings.OUTGOING_ALLOWED_HOSTS = []
    with pytest.raises(NotKept, match="OUTGOING_ALLOWED_HOSTS"):
        put(settings)
    assert store.seen == []


def test_unreadable_ca_file_is_reported(store, settings, tmp_path):
    settings.CHECKPOINT_S3_CA_FILE = str(tmp_path / "missing.pem")
    with pytest.raises(NotKept, match="Cannot load certificates"):
        put(settings)


def test_private_certificate_is_trusted_through_ca_file(store, settings, tmp_path):
    authority = Authority()
    authority.write(tmp_path / "ca.pem")
    authority.issue(tmp_path, "store", "127.0.0.1")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "store.pem", tmp_path / "store.key")
    over_tls = S3Server(context)  # the same buckets
    settings.CHECKPOINT_S3_ENDPOINT = over_tls.endpoint
    with pytest.raises(NotKept, match="CERTIFICATE_VERIFY_FAILED"):
        put(settings)
    assert over_tls.seen == []
    settings.CHECKPOINT_S3_CA_FILE = str(tmp_path / "ca.pem")
    put(settings)
    over_tls.stop()
    assert len(versions(store)) == 1


@pytest.mark.parametrize(
    "place",
    ["", "bucket", "/srv/checkpoints", "s3://", "s3://B", "s3://bucket/a b", "s3://a/../x y"],
)
def test_invalid_bucket_url_is_rejected(store, place):
    with pytest.raises(NotKept, match="s3://bucket/prefix"):
        LockedBucket(place)


@pytest.mark.parametrize(
    "text",
    [
        "",
        "a secret",
        "[default]\naws_access_key_id = a secret\n",
        "[other]\na secret = 1\n",
        "\ufffe[",
    ],
)
def test_invalid_credentials_file_is_reported_without_its_content(store, settings, tmp_path, text):
    file = tmp_path / "no-credentials"
    file.write_bytes(text.encode("utf-16" if "\ufffe" in text else "utf-8"))
    settings.CHECKPOINT_S3_CREDENTIALS_FILE = str(file)
    with pytest.raises(NotKept, match="contains no valid credentials") as raised:
        LockedBucket(settings.CHECKPOINT_STORE_PLACE)
    assert "a secret" not in str(raised.value)


def test_missing_credentials_file_is_reported(store, settings, tmp_path):
    for file, sentence in ((str(tmp_path / "none"), "Cannot read"), ("", "is not set")):
        settings.CHECKPOINT_S3_CREDENTIALS_FILE = file
        with pytest.raises(NotKept, match=sentence):
            LockedBucket(settings.CHECKPOINT_STORE_PLACE)


def test_default_endpoint_uses_bucket_and_region(settings, monkeypatch, store):
    settings.CHECKPOINT_S3_ENDPOINT = ""
    hosts = []

    def look_up(host, *args, **options):
        hosts.append(host)
        raise OSError

    monkeypatch.setattr(guard.socket, "getaddrinfo", look_up)
    with pytest.raises(NotKept, match="Cannot resolve the host"):
        put(settings)
    assert set(hosts) == {f"{store.bucket}.s3.{REGION}.amazonaws.com"}


@pytest.mark.django_db(transaction=True)
def test_failing_bucket_raises_alert_until_it_recovers(store, settings, tmp_path):
    log = SealedLog(tmp_path / "log", settings)
    settings.CHECKPOINT_GIT_DIRECTORY = str(tmp_path / "no-repository")
    log.grow(3)
    store.rules.append(lambda _: error(500, "InternalError"))
    assert len(distribute_checkpoint()) == 2  # each destination is tried and reports its error
    alerts = Alarm.objects.filter(kind="unkept", lifted_at=None)
    assert sorted(alerts.values_list("about", flat=True)) == ["git", "store"]

    store.rules.clear()
    settings.CHECKPOINT_GIT_DIRECTORY = ""
    assert distribute_checkpoint() == []
    assert not alerts.exists()
    [version] = versions(store)
    assert version["Key"].endswith("/00000000000000000003")


@pytest.mark.django_db(transaction=True)
def test_unknown_store_class_is_reported(settings, tmp_path):
    SealedLog(tmp_path / "log", settings).grow(1)
    settings.CHECKPOINT_STORE = "audit.fallbacks.nowhere.Store"
    settings.CHECKPOINT_STORE_PLACE = "somewhere"
    [error] = distribute_checkpoint()
    assert "Cannot import CHECKPOINT_STORE" in error


def test_only_bucket_store_imports_s3_client():
    """Importing botocore would add megabytes to every web process. Ruff limits it to this package."""
    loads = re.compile(
        r"^\s*(?:from|import) audit\.fallbacks\.(?:s3|locked_bucket)\b", re.MULTILINE
    )
    importers = [
        str(file.relative_to(CHECKOUT))
        for app in (
            "assurance",
            "audit",
            "catalog",
            "deployments",
            "integrations",
            "portal",
            "releases",
        )
        for file in (CHECKOUT / app).rglob("*.py")
        if loads.search(file.read_text(encoding="utf-8"))
    ]
    assert importers == ["audit/fallbacks/locked_bucket.py"]
