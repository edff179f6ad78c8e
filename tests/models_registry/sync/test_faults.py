"""MLflow failures end in the right state with a clear message and no partly imported version."""

import time

import pytest

from catalog.errors import InvalidInput
from models_registry.errors import InvalidRegistry
from models_registry.models import Intake, ModelVersion
from models_registry.workers import registry_sync
from tests.models_registry.scenario import register_trained_version

HTML = (200, b"<html><title>Sign in</title></html>", "text/html")
SERVER_ERROR = (
    500,
    b'{"error_code": "INTERNAL_ERROR", "message": "disk full"}',
    "application/json",
)


def always(response, *calls):
    return lambda call, params: response if not calls or call in calls else None


@pytest.mark.parametrize(
    ("fault", "result", "message"),
    [
        (always(HTML), "errored", "is not JSON. It starts with '<html>"),
        (always(SERVER_ERROR), "errored", "HTTP 500: disk full"),
        (always((200, b"[]", "application/json")), "errored", "is not a JSON object"),
        (always((200, b"", "application/json")), "errored", "is not JSON"),
        (always("close"), "errored", "Cannot reach MLflow"),
        (always((401, b"", "text/plain")), "refused", "credentials were rejected"),
        (always((403, b"{}", "application/json")), "refused", "credentials were rejected"),
        (always((302, b"", "text/html")), "refused", "redirect"),
        (always((404, b"<html>", "text/html")), "refused", "HTTP 404"),
        (always((429, b"", "text/plain")), "errored", "HTTP 429"),
        (
            always((200, b'{"model_versions": [{}]}', "application/json"), "model-versions/search"),
            "errored",
            "without a valid name or number",
        ),
    ],
    ids=[
        "html", "500", "a list", "nothing", "hangs up", "401", "403", "redirect", "404", "429",
        "nameless",
    ],
)  # fmt: skip
def test_invalid_response_fails_sync_with_message(
    model_project, anna, fake_mlflow, fault, result, message
):
    anna.model("credit-risk")
    register_trained_version(anna)
    fake_mlflow.faults.append(fault)
    state = model_project.sync()
    assert state.result == result
    assert message in state.sentence
    assert not ModelVersion.objects.exists()
    assert model_project.events()[-1] == "models_registry.sync_failed"
    fake_mlflow.faults.clear()
    assert model_project.sync().result == "succeeded"
    assert "models_registry.sync_recovered" in model_project.events()
    assert model_project.version("credit-risk").intake == Intake.COMPLETE


def test_repeated_failures_are_audited_once_and_back_off(model_project, fake_mlflow):
    fake_mlflow.faults.append(always(SERVER_ERROR))
    delays = []
    for _ in range(4):
        state = model_project.sync()
        delays.append(round((state.due_at - state.ended_at).total_seconds()))
    assert delays == [60, 120, 240, 480]
    assert model_project.events().count("models_registry.sync_failed") == 1


def test_unreachable_server_is_an_error(model_project, fake_mlflow):
    fake_mlflow.stop()
    assert model_project.sync().result == "errored"
    assert "Cannot reach MLflow" in model_project.state.sentence


def test_slow_server_times_out(model_project, fake_mlflow, monkeypatch):
    monkeypatch.setattr(
        "models_registry.clients.registries.mlflow.transport.READ_TIMEOUT_SECONDS", 0.2
    )
    fake_mlflow.faults.append(lambda call, params: time.sleep(1))
    assert "timed out" in model_project.sync().sentence


def test_oversized_response_is_aborted(model_project, fake_mlflow, monkeypatch):
    monkeypatch.setattr(
        "models_registry.clients.registries.mlflow.transport.MAX_RESPONSE_BYTES", 1000
    )
    fake_mlflow.faults.append(always((200, b" " * 2000, "application/json")))
    assert "exceeds the limit of 1000 bytes" in model_project.sync().sentence


@pytest.mark.parametrize("call", ["registered-models/search", "model-versions/search"])
def test_repeated_page_token_ends_sync(model_project, fake_mlflow, call):
    response = (200, b'{"next_page_token": "round"}', "application/json")
    fake_mlflow.faults.append(always(response, call))
    assert "pagination does not terminate" in model_project.sync().sentence


def test_empty_search_results_do_not_mark_versions_deleted(model_project, anna, fake_mlflow):
    anna.model("credit-risk")
    register_trained_version(anna)
    model_project.sync()
    fake_mlflow.faults.append(
        always(
            (200, b"{}", "application/json"), "registered-models/search", "model-versions/search"
        )
    )
    model_project.sync()
    assert model_project.findings == []
    assert model_project.version("credit-risk").gone_at is None


def test_interrupted_file_download_is_retried(model_project, anna, fake_mlflow):
    anna.model("credit-risk")
    register_trained_version(anna)
    fake_mlflow.faults.append(always("close", "artifacts"))
    model_project.sync()
    version = model_project.version("credit-risk")
    assert (version.intake, version.artifact_version) == (Intake.WAITING, None)
    assert "Cannot reach MLflow" in version.digest_sentence
    fake_mlflow.faults.clear()
    model_project.sync()
    assert (
        model_project.version("credit-risk").intake == Intake.WAITING
    )  # The retry is not due yet.
    model_project.make_due()
    model_project.sync()
    assert model_project.version("credit-risk").intake == Intake.COMPLETE


@pytest.mark.parametrize("path", ["../../etc/passwd", "..", ""])
def test_file_path_outside_model_directory_is_rejected(model_project, anna, fake_mlflow, path):
    anna.model("credit-risk")
    register_trained_version(anna)
    listing = f'{{"files": [{{"path": "{path}", "is_dir": false}}]}}'.encode()
    fake_mlflow.faults.append(
        lambda call, params: (
            (200, listing, "application/json")
            if call == "artifacts" and not params["path"]
            else None
        )
    )
    model_project.sync()
    assert "invalid artifact path" in model_project.version("credit-risk").digest_sentence


def test_invalid_mlmodel_file_adds_warning(model_project, anna, fake_mlflow):
    anna.model("credit-risk")
    register_trained_version(anna)
    for path in fake_mlflow.files:
        if path.endswith("MLmodel"):
            fake_mlflow.files[path] = b"{[\xff"
    model_project.sync()
    version = model_project.version("credit-risk")
    assert version.remarks[-1].startswith("The MLmodel file is not valid YAML")
    assert version.digest_basis == "files"


@pytest.mark.parametrize(
    "url",
    [
        "http://169.254.169.254", "https://169.254.169.254/latest", "https://[fe80::1]",
        "https://100.100.100.200", "https://[fd00:ec2::254]", "https://[fd00:ec2::23]",
        "https://192.0.0.192", "https://[::ffff:169.254.169.254]", "https://[64:ff9b::a9fe:a9fe]",
    ],
)  # fmt: skip
def test_metadata_address_is_rejected_even_if_allowed(model_project, settings, url):
    settings.OUTGOING_ALLOWED_HOSTS = ["169.254.169.254", "fe80::1", "100.100.100.200"]
    with pytest.raises(InvalidRegistry, match="never connects to such addresses"):
        model_project.change(tracking_url=url)


@pytest.mark.parametrize("host", ["2852039166", "0xa9fea9fe", "169.254.43518"])
def test_numeric_host_is_rejected(model_project, settings, host):
    settings.OUTGOING_ALLOWED_HOSTS = [host]
    with pytest.raises(InvalidInput, match="valid URL"):
        model_project.change(tracking_url=f"http://{host}")


def test_host_resolving_to_metadata_address_is_not_called(model_project, settings, monkeypatch):
    settings.OUTGOING_ALLOWED_HOSTS = ["mlflow.example"]
    model_project.change(tracking_url="http://mlflow.example")
    addresses = [(2, 1, 6, "", ("169.254.169.254", 80))]
    monkeypatch.setattr("common.http.guard.socket.getaddrinfo", lambda *a, **o: addresses)
    state = model_project.sync()
    assert state.result == "refused"
    assert "169.254.169.254, a link-local or cloud metadata address" in state.sentence


def test_private_address_requires_allowlist_entry(model_project, settings):
    settings.OUTGOING_ALLOWED_HOSTS = []
    assert "is not a public address" in model_project.reconnect_and_sync().sentence


def test_redirect_is_not_followed(model_project, fake_mlflow):
    elsewhere = f"{fake_mlflow.url}/elsewhere"
    fake_mlflow.faults.append(
        always((307, b"", "text/html", elsewhere), "registered-models/search")
    )
    assert "redirects are not followed" in model_project.sync().sentence
    assert [call for call, _ in fake_mlflow.calls] == ["registered-models/search"]


def test_proxy_environment_variables_are_ignored(model_project, monkeypatch):
    """A proxy would resolve the host name itself and bypass the address check."""
    for name in ("NO_PROXY", "no_proxy"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("HTTP_PROXY", "http://127.0.0.1:9")
    monkeypatch.setenv("http_proxy", "http://127.0.0.1:9")
    assert model_project.reconnect_and_sync().result == "succeeded"


def test_missing_secret_is_reported(model_project, secrets):
    model_project.change(credentials="credit.token")
    state = model_project.sync()
    assert (state.result, state.sentence) == (
        "refused",
        "Cannot read the secret credit.token. The operator mounts it as a file in MLFLOW_CREDENTIALS_DIR.",
    )


@pytest.mark.parametrize(
    ("secret", "sent"),
    [("s3cret-token", "Bearer s3cret-token"), ("anna:pass", "Basic YW5uYTpwYXNz")],
    ids=["token", "password"],
)
def test_credentials_are_read_from_mounted_file(model_project, secrets, fake_mlflow, secret, sent):
    (secrets / "credit.mlflow").write_text(f"{secret}\n")
    model_project.change(credentials="credit.mlflow")
    model_project.sync()
    assert fake_mlflow.authorizations[-1] == sent


def test_secret_of_another_project_is_rejected(model_project):
    with pytest.raises(InvalidRegistry, match=r"must be 'credit' or start with 'credit\."):
        model_project.change(credentials="payments.token")


def test_arbitrary_text_from_mlflow_is_imported(model_project, anna, fake_mlflow):
    anna.model("credit-risk", description="\x00 \ud7ff <script>")
    anna.version("credit-risk", tags=[{"key": "ключ", "value": "x" * 6000}], description="\x00")
    model_project.sync()
    version = model_project.version("credit-risk")
    assert len(version.tags["ключ"]) == 5000


@pytest.mark.slow
def test_many_models_are_read_page_by_page(model_project, fake_mlflow, monkeypatch):
    monkeypatch.setattr("models_registry.clients.registries.mlflow.client.MODELS_PER_PAGE", 70)
    monkeypatch.setattr("models_registry.clients.registries.mlflow.client.VERSIONS_PER_PAGE", 150)
    for number in range(200):
        name = f"model-{number:03d}"
        fake_mlflow.answer("POST", "registered-models/create", {"name": name})
        for _ in range(2):
            fake_mlflow.answer(
                "POST", "model-versions/create", {"name": name, "source": "s3://m/x"}
            )
    registry_sync.sync(model_project.registry.pk)
    assert len(model_project.names) == 200
    assert ModelVersion.objects.count() == 400
