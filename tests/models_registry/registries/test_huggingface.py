"""Importing from Hugging Face, against recorded responses."""

import hashlib
from datetime import timedelta

import pytest
from django.urls import reverse
from werkzeug.wrappers import Response

from models_registry.models import AliasOrder, DigestBasis, Intake, ModelVersion
from models_registry.workers import registry_sync
from tests import factories
from tests.models_registry.registries.scenario import add_registry, check, finish_deployment
from tests.support.fake_huggingface import COMMIT, FILES, REPOSITORY, TOKEN, WEIGHTS, WINDOW_SECONDS
from tests.support.wsgi_server import WsgiServer


@pytest.fixture
def connect(cached_credit, hub):
    def add(pattern=REPOSITORY, secret=""):
        return add_registry(cached_credit, "huggingface", hub.url, secret, name_pattern=pattern)

    return add


def test_version_is_pinned_to_a_commit_without_downloading_weights(connect, hub, client):
    huge = {**WEIGHTS, "size": 10**11, "lfs": {**WEIGHTS["lfs"], "size": 10**11}}
    hub.commits[COMMIT] = (FILES, [huge])
    model_project = connect()
    assert model_project.sync().result == "succeeded"
    version = model_project.version(REPOSITORY)
    assert version.artifact_version.uri == f"hf://{REPOSITORY}:{COMMIT}"
    assert version.digest_basis == DigestBasis.PINNED
    assert {file["path"]: file["sha256"] for file in version.files} == {
        "model.safetensors": WEIGHTS["lfs"]["oid"],
        **{path: hashlib.sha256(content).hexdigest() for path, content in FILES.items()},
    }
    assert (version.license, version.card) == ("apache-2.0", FILES["README.md"].decode())
    assert check(version).mismatch == ""
    assert not [request for request in hub.seen if "safetensors" in request.path]

    client.force_login(factories.person("vera"))
    assert "apache-2.0" in client.get(reverse("models_registry:version", args=[version.pk])).text
    for name, pk in (
        ("version", version.pk),
        ("model", version.model_id),
        ("registry", model_project.registry.pk),
    ):
        page = client.get(reverse(f"models_registry:{name}", args=[pk]))
        assert "mlflow" not in page.text.lower().replace("/help/integrations/mlflow/", "")


def test_new_commit_is_a_new_version_and_a_reset_branch_is_not(connect, hub):
    model_project = connect("sentence-transformers/*")
    model_project.sync()
    second = hub.commit({"config.json": b"{}"})
    model_project.sync()
    assert model_project.version(REPOSITORY, 2).source.endswith(second)
    assert model_project.version(REPOSITORY, 2).card == ""
    assert (
        model_project.version(REPOSITORY, 2).digest != model_project.version(REPOSITORY, 1).digest
    )
    hub.refs["main"] = COMMIT
    assert model_project.sync().sentence == "Sync complete: nothing new."
    assert model_project.findings == []


def test_pattern_selects_a_revision(connect, hub):
    tagged = hub.commit({"config.json": b"{}"}, ref="v2")
    model_project = connect(f"{REPOSITORY}@{COMMIT}")
    model_project.sync()
    model_project.change(name_pattern=f"{REPOSITORY}@v2")
    model_project.sync()
    assert [model_project.version(REPOSITORY, n).source[-40:] for n in (1, 2)] == [COMMIT, tagged]
    model_project.change(name_pattern=f"{REPOSITORY}@v3")
    assert model_project.sync().sentence == f"{REPOSITORY} has no revision v3 on Hugging Face."


def test_squashed_commit_cannot_be_deployed(connect, hub):
    model_project = connect()
    model_project.sync()
    hub.commit({"config.json": b"{}"})
    del hub.commits[COMMIT]
    assert "Hugging Face has no version 1" in check(model_project.version(REPOSITORY)).mismatch
    model_project.sync()
    assert model_project.version(REPOSITORY).gone_at
    assert model_project.findings == ["version_deleted"]


def test_gated_repository_explains_how_to_get_access(connect, hub):
    hub.is_gated = True
    state = connect().sync()
    assert state.result == "refused"
    assert f"is a gated repository. Request access at {hub.url}/{REPOSITORY}" in state.sentence
    assert not ModelVersion.objects.exists()


@pytest.mark.parametrize("has_auth_check", [True, False], ids=["hub", "mirror"])
def test_repository_gated_before_its_files_are_read_gets_no_digest(connect, hub, has_auth_check):
    if not has_auth_check:
        hub.rules.append(lambda r: Response(status=404) if "auth-check" in r.path else None)
    model_project = connect()
    registry_sync.sync(model_project.registry.pk)
    hub.is_gated = True
    registry_sync.scan_pending_version_files(model_project.registry.pk)
    version = model_project.version(REPOSITORY)
    assert (version.intake, "gated" in version.digest_sentence) == (Intake.WAITING, True)


def test_token_opens_a_gated_repository_and_is_not_sent_to_storage(connect, hub):
    storage = WsgiServer()
    storage.rules.append(lambda _: Response(FILES["config.json"]))
    redirect = Response(status=302, headers={"Location": f"{storage.url}/blob"})
    hub.rules.append(lambda r: redirect if r.path == f"/cache/{COMMIT}/config.json" else None)
    hub.is_gated = True
    model_project = connect(secret=TOKEN)
    model_project.sync()
    storage.stop()
    assert model_project.version(REPOSITORY).digest
    assert [request.headers.get("Authorization") for request in storage.seen] == [None]


def test_missing_repository_does_not_stop_the_others(connect):
    model_project = connect(f"acme/typo, {REPOSITORY}")
    assert "acme/typo does not exist on Hugging Face or is private" in model_project.sync().sentence
    assert model_project.version(REPOSITORY).digest


@pytest.mark.parametrize(
    ("response", "message"),
    [
        (Response(status=429), "rate limiting"),
        (Response(status=503), "HTTP 503"),
        (Response("<html>Sign in</html>"), "not JSON"),
        (Response("{}"), "did not return the requested commit"),
    ],
    ids=["rate-limited", "down", "html", "empty"],
)
def test_outage_neither_confirms_nor_deletes(connect, hub, response, message):
    model_project = connect()
    succeeded_at = model_project.sync().succeeded_at
    hub.rules.append(lambda _: response)
    state = model_project.sync()
    assert (state.result, state.succeeded_at) == ("errored", succeeded_at)
    assert message in state.sentence
    version = check(model_project.version(REPOSITORY))
    assert (version.confirmed_at, version.gone_at, model_project.findings) == (None, None, [])


def test_rate_limit_while_reading_files_postpones_the_import(connect, hub):
    hub.rules.append(lambda request: Response(status=429) if "/tree/" in request.path else None)
    model_project = connect()
    model_project.sync()
    assert model_project.version(REPOSITORY).intake == Intake.WAITING
    hub.rules.clear()
    model_project.make_due()
    model_project.sync()
    assert model_project.version(REPOSITORY).digest


def test_sync_spends_one_request_per_repository_and_waits_if_the_next_would_not_fit(connect, hub):
    hub.copies = ["acme/a", "acme/b"]
    model_project = connect("acme/a, acme/b")
    model_project.sync()
    hub.api_quota = 5
    for left, delay in ((3, 60), (1, WINDOW_SECONDS)):
        state = model_project.sync()
        assert (state.result, hub.api_quota) == ("succeeded", left)
        assert (state.due_at - state.ended_at).total_seconds() >= delay


def test_rate_limited_sync_resumes_after_the_reset(connect, hub):
    hub.copies = ["acme/a", "acme/b", "acme/c"]
    model_project = connect(", ".join(hub.copies))
    model_project.sync()
    hub.api_quota = 2
    state = model_project.sync()
    assert state.result == "errored"
    assert state.due_at - state.ended_at >= timedelta(seconds=WINDOW_SECONDS)
    hub.api_quota = 2
    assert (model_project.sync().result, hub.api_quota) == ("succeeded", 1)
    hub.api_quota = 3
    assert (model_project.sync().result, hub.api_quota) == ("succeeded", 0)


def test_deployment_writes_nothing_to_the_hub(connect, hub):
    model_project = connect()
    model_project.sync()
    finish_deployment(model_project, model_project.version(REPOSITORY))
    assert not AliasOrder.objects.exists()
    assert {request.method for request in hub.seen} == {"GET"}
