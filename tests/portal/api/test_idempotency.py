import hashlib
import json
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest
from django.db import OperationalError, connection
from django.test.client import encode_multipart
from django.utils import timezone

from audit.models import Event
from catalog.actions.create_project import create_project
from catalog.models import ApiToken, ArtifactVersion, Project
from portal.api import idempotency_store
from portal.models import IdempotencyKey
from portal.tasks import forget_idempotency_keys
from tests.portal.api.test_permissions import WRITES
from tests.support.api_scenario import JUNIT, upload
from tests.support.sample_objects import create_sample_objects

PROJECTS = "/api/v1/projects/"
BODY = {"slug": "new", "name": "New", "risk_tier": "low"}


def post(client, path, body, key="k-1", **more):
    return client.post(path, body, headers={"Idempotency-Key": key}, **more)


def test_repeated_request_runs_once_and_replays_response(world):
    admin = world.as_("admin")
    first, second = post(admin, PROJECTS, BODY), post(admin, PROJECTS, BODY)
    assert (first.status_code, second.status_code) == (201, 201)
    assert first.content == second.content
    assert second["Content-Type"] == first["Content-Type"]
    assert "Idempotency-Replayed" not in first
    assert second["Idempotency-Replayed"] == "true"
    assert Project.objects.filter(slug="new").count() == 1


def post_bytes(client, key="k-1"):
    """Send BODY, and return the response and the plain hash of the bytes that were sent."""
    body = json.dumps(BODY).encode()
    headers = {"Idempotency-Key": key}
    response = client.generic("POST", PROJECTS, body, "application/json", headers=headers)
    return response, hashlib.sha256(b"application/json\n" + body).hexdigest()


def test_stored_hash_cannot_be_computed_without_the_secret_key(world, settings):
    admin, old_key = world.as_("admin"), settings.SECRET_KEY
    _, plain_hash = post_bytes(admin)
    assert IdempotencyKey.objects.get().body_sha256 != plain_hash

    settings.SECRET_KEY = "new" * 20
    assert post_bytes(admin)[0].status_code == 422
    settings.SECRET_KEY_FALLBACKS = [old_key]
    assert post_bytes(admin)[0]["Idempotency-Replayed"] == "true"


def test_key_stored_by_the_previous_release_is_replayed(world):
    admin = world.as_("admin")
    _, plain_hash = post_bytes(admin)
    IdempotencyKey.objects.update(body_sha256=plain_hash)

    assert post_bytes(admin)[0]["Idempotency-Replayed"] == "true"
    assert post(admin, PROJECTS, BODY | {"name": "Other"}).status_code == 422


def test_reusing_key_for_different_request_returns_422(world):
    admin = world.as_("admin")
    post(admin, PROJECTS, BODY)
    for path, body in [(PROJECTS, {**BODY, "slug": "other"}), ("/api/v1/teams/", BODY)]:
        response = post(admin, path, body)
        assert (response.status_code, response.json()["code"]) == (422, "idempotency_key_reused")
    assert not Project.objects.filter(slug="other").exists()


def test_keys_are_scoped_to_account(world):
    post(world.as_("admin"), PROJECTS, BODY)
    response = post(world.as_("vera"), PROJECTS, BODY)
    assert response.status_code == 403
    assert "Idempotency-Replayed" not in response


def test_error_responses_are_not_stored(world):
    ci, version_body = world.ci, world.version_body()
    release_body = {"version": "1", "artifact_versions": [world.version()["id"] + 1]}
    for path, body, status in [
        (PROJECTS, BODY, 403),
        (world.at("releases/"), {"version": "1"}, 400),
        (world.at("releases/"), release_body, 400),
        ("/api/v1/projects/nowhere/releases/", release_body, 404),
    ]:
        assert post(ci, path, body).status_code == status
    assert not IdempotencyKey.objects.exists()
    # Once the missing version exists, the same request succeeds.
    ci.post(world.at("artifact-versions/"), version_body)
    assert post(ci, world.at("releases/"), release_body).status_code == 201


def test_error_stored_by_older_version_is_not_replayed(world):
    from tests import factories  # noqa: PLC0415 -- only here

    row = {"path": PROJECTS, "method": "POST", "body_sha256": "0" * 64, "status": 409}
    IdempotencyKey.objects.create(
        account=factories.admin(), key="k-1", claimed_at=timezone.now(), **row
    )
    assert post(world.as_("admin"), PROJECTS, BODY).status_code == 201
    assert post(world.as_("admin"), PROJECTS, BODY)["Idempotency-Replayed"] == "true"


def test_request_can_be_retried_after_server_error(world, monkeypatch):
    admin = world.as_("admin")
    with monkeypatch.context() as broken:
        broken.setattr("catalog.api.projects.create_project", lambda **_: 1 / 0)
        assert post(admin, PROJECTS, BODY).status_code == 500
    assert post(admin, PROJECTS, BODY).status_code == 201


@pytest.mark.parametrize("key", ["", "x" * 256, "two words", "é"])
def test_malformed_key_is_rejected(world, key):
    response = post(world.as_("admin"), PROJECTS, BODY, key.encode().decode("latin-1"))
    assert response.status_code == 400
    assert "Idempotency-Key" in response.json()["errors"]


def test_unauthenticated_request_stores_no_key(anonymous_client):
    assert post(anonymous_client, PROJECTS, BODY).status_code == 401
    anonymous_client.credentials(HTTP_AUTHORIZATION="Bearer gh_" + "x" * 43)
    assert post(anonymous_client, PROJECTS, BODY).status_code == 401
    assert not IdempotencyKey.objects.exists()


def test_a_session_may_use_keys_too(world, anonymous_client):
    from tests import factories  # noqa: PLC0415 -- only here

    anonymous_client.force_login(factories.admin())
    assert post(anonymous_client, PROJECTS, BODY).status_code == 201
    assert post(anonymous_client, PROJECTS, BODY)["Idempotency-Replayed"] == "true"


@pytest.mark.django_db(transaction=True)
def test_concurrent_retry_returns_409_with_retry_after(world, monkeypatch):
    admin, retries = world.as_("admin"), []

    def create_with_concurrent_retry(**fields):
        retries.append(in_a_thread(lambda: post(admin, PROJECTS, BODY)))
        return create_project(**fields)

    monkeypatch.setattr("catalog.api.projects.create_project", create_with_concurrent_retry)
    assert post(admin, PROJECTS, BODY).status_code == 201
    [response] = retries
    assert (response.status_code, response.json()["code"]) == (409, "still_in_progress")
    assert response["Retry-After"]


def in_a_thread(call):
    """Run the call on its own database connection, as another web process would."""

    def run_and_close():
        try:
            return call()
        finally:
            connection.close()

    with ThreadPoolExecutor(1) as pool:
        return pool.submit(run_and_close).result()


@pytest.mark.django_db(transaction=True)
@pytest.mark.slow
def test_change_and_key_are_stored_in_one_transaction(world):
    """If a process dies, either both the change and its key are stored, or neither is."""
    names, admin = create_sample_objects(world), world.as_("admin")
    done = set()
    for name, (method, path, body) in reversed(WRITES.items()):  # runs destructive operations last
        if method != "POST":
            continue
        newest = Event.objects.latest("id").pk
        response = post(admin, f"/api/v1/{path.format(**names)}", body, name)
        if response.status_code >= 400:
            continue
        xmin_query = "SELECT xmin::text::bigint FROM portal_idempotencykey WHERE key = %s"
        with connection.cursor() as cursor:
            cursor.execute(xmin_query, [name])
            [transaction] = cursor.fetchone()
        events = Event.objects.filter(pk__gt=newest).values_list("xid", flat=True)
        assert {int(xid) % 2**32 for xid in events} <= {transaction}, name
        done.add(name)
    assert len(done) > 30
    assert {"artifact_version_evidence_add", "change_requests_open", "releases_seal"} <= done


def test_keys_expire_after_a_day(world):
    from tests import factories  # noqa: PLC0415 -- only here

    old = timezone.now() - timedelta(hours=25)
    row = {"path": PROJECTS, "method": "POST", "body_sha256": "0" * 64, "status": 201}
    IdempotencyKey.objects.create(account=factories.admin(), key="k-1", claimed_at=old, **row)
    assert post(world.as_("admin"), PROJECTS, BODY).status_code == 201, (
        "a key older than a day is ignored"
    )
    IdempotencyKey.objects.update(claimed_at=old)
    forget_idempotency_keys()
    assert not IdempotencyKey.objects.exists()


def test_issued_token_is_not_stored_with_response(world):
    body = {
        "name": "x",
        "scopes": ["read"],
        "expires_at": (timezone.now() + timedelta(days=1)).isoformat(),
    }
    path = f"/api/v1/service-accounts/{world.service_account.user.username}/tokens/"
    oskar = world.as_("oskar")
    before = ApiToken.objects.count()
    first, second = post(oskar, path, body), post(oskar, path, body)
    assert first.json()["token"].startswith("gh_")
    assert second.json() == first.json() | {"token": None}
    assert ApiToken.objects.count() == before + 1
    stored = b"".join(bytes(row.body) for row in IdempotencyKey.objects.all())
    assert first.json()["token"].encode() not in stored


def test_repeated_upload_is_replayed(world):
    path = f"/api/v1/artifact-versions/{world.version()['id']}/evidence/"
    send = lambda: post(  # noqa: E731 -- each call consumes the stream
        world.ci, path, {"kind": "junit", "file": upload(JUNIT)}, format="multipart"
    )
    first, second = send(), send()
    assert first.status_code == 201
    assert second.content == first.content
    assert second["Idempotency-Replayed"] == "true"


@pytest.mark.parametrize("size", [10, 256 * 1024 - 60, 600_000])
def test_repeated_upload_matches_despite_different_boundary(world, size):
    path = f"/api/v1/artifact-versions/{world.version()['id']}/evidence/"

    def send(boundary, report):
        form = encode_multipart(boundary, {"kind": "junit", "file": upload(report)})
        return post(world.ci, path, form, content_type=f"multipart/form-data; boundary={boundary}")

    report = JUNIT + b" " * size
    first, second = (
        send("------------------------1a2b", report),
        send("----------------3c4d5e6f", report),
    )
    assert (first.status_code, second.status_code) == (201, 201)
    assert second.content == first.content
    assert second["Idempotency-Replayed"] == "true"
    assert send("------------------------1a2b", report + b" ").status_code == 422


def test_oversized_upload_returns_413(world, settings):
    settings.EVIDENCE_MAX_BYTES = 1000
    path = f"/api/v1/artifact-versions/{world.version()['id']}/evidence/"
    huge = {"kind": "junit", "file": upload(b"x" * 3_200_000)}
    response = post(world.ci, path, huge, format="multipart")
    assert (response.status_code, response.json()["code"]) == (413, "too_large")


@pytest.mark.django_db(transaction=True)
def test_failure_to_store_response_rolls_back_change(world, monkeypatch):
    def fail(*_):
        raise OperationalError("away")

    with monkeypatch.context() as broken:
        broken.setattr(idempotency_store, "save_idempotent_response", fail)
        assert post(world.as_("admin"), PROJECTS, BODY).status_code == 503
    assert not Project.objects.filter(slug="new").exists()
    assert post(world.as_("admin"), PROJECTS, BODY).status_code == 201


@pytest.mark.django_db(transaction=True)
def test_concurrent_requests_with_one_key_run_once(world):
    body = world.version_body()
    client, path = world.ci, world.at("artifact-versions/")
    done, start = [], threading.Barrier(6)

    def call():
        start.wait()
        done.append(post(client, path, body).status_code)
        connection.close()

    threads = [threading.Thread(target=call) for _ in range(6)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert 201 in done
    assert set(done) <= {201, 409}
    assert ArtifactVersion.objects.count() == 1
    assert Event.objects.filter(type="catalog.artifact_version_registered").count() == 1
