"""Requesting and downloading evidence packs in the web UI, the API and the command line."""

import json
import zipfile

import pytest
from django.core.management import CommandError, call_command
from django.test import Client
from django.urls import reverse

from assurance.management.commands import build_pack
from assurance.packs.build import build_evidence_pack
from assurance.packs.errors import PackPermissionDenied, PackRequestError
from assurance.packs.models import Pack
from assurance.packs.request import MAX_PENDING_PACKS, request_pack
from assurance.packs.scope import PackMode, PackScope
from assurance.tasks.packs import build as build_task
from audit.models import Event
from audit.verify import gatehouse_verify as verifier
from catalog.actions.end_membership import end_membership
from tests import factories
from tests.assurance.packs.pack_builder import read_pack_zip, run_verifier
from tests.support.api_clients import create_api_client

URL = "/api/v1/audit/packs/"


@pytest.fixture
def client_for(world):
    def signed_in(username):
        client = Client()
        client.force_login(factories.admin() if username == "admin" else factories.person(username))
        return client

    return signed_in


# Permissions and validation


@pytest.mark.parametrize("username", ["tom", "vera", "olga"])
def test_requesting_pack_requires_view_audit(world, username):
    with pytest.raises(
        PackPermissionDenied, match=r"You do not have permission to read the audit log\."
    ):
        request_pack(PackScope(project="payments"), by=factories.person(username))
    assert not Pack.objects.exists()


@pytest.mark.parametrize(
    ("scope", "message"),
    [
        ({}, "A pack for all projects requires"),
        ({"project": "lending"}, "permission to read the audit log of project lending"),
        ({"project": "payments", "mode": PackMode.FULL}, "A pack in full mode requires"),
    ],
)
def test_project_auditor_is_limited_to_own_project(world, scope, message):
    factories.project("lending")
    with pytest.raises(PackPermissionDenied, match=message):
        request_pack(PackScope(**scope), by=world.audrey)


@pytest.mark.parametrize(
    ("scope", "message"),
    [
        ({"environment": "staging"}, "Select a project to filter by environment"),
        ({"project": "nowhere"}, "project does not exist"),
        ({"project": "payments", "environment": "moon"}, "environment does not exist"),
        ({"project": "payments", "samples": 501}, "0 to 500"),
        ({"project": "payments", "change_requests": ()}, "Specify 1 to"),
        ({"project": "payments", "change_requests": (0,)}, "number is out of range"),
        ({"project": "payments", "sampled": (2**63,)}, "number is out of range"),
        ({"project": "payments", "purpose": "x" * 501}, "at most 500 characters"),
    ],
)
def test_invalid_scope_is_rejected(world, scope, message):
    with pytest.raises(PackRequestError, match=message):
        request_pack(PackScope(**scope), by=factories.admin())


def test_change_request_outside_scope_is_rejected(world):
    factories.project("lending")
    number = world.request().number
    selection = {"change_requests": (number,)}
    assert request_pack(
        PackScope(project="payments", environment="staging", **selection), by=world.audrey
    )
    for scope, message in (
        ({"project": "lending"}, f"The project lending has no change request CR-{number}."),
        ({"project": "payments", "environment": "production"}, f"CR-{number} in production."),
    ):
        with pytest.raises(PackRequestError, match=message):
            request_pack(PackScope(**scope, **selection), by=factories.admin())


def test_pending_packs_per_user_are_limited(world):
    for _ in range(MAX_PENDING_PACKS):
        request_pack(PackScope(project="payments"), by=world.audrey)
    with pytest.raises(PackRequestError, match="already have 5 packs in progress"):
        request_pack(PackScope(project="payments"), by=world.audrey)


# Web UI


def test_auditor_requests_and_downloads_pack_in_ui(world, pack_builder, client_for, tmp_path):
    world.deployed()
    client = client_for("audrey")
    response = client.post(
        reverse("audit:packs"), {"project": "payments", "samples": "5", "purpose": "the audit"}
    )
    pack = Pack.objects.get()
    assert response["Location"] == reverse("audit:pack", args=[pack.pk])
    html = client.get(response["Location"]).content.decode()
    assert "Queued. Waiting for a worker." in html
    assert "hx-get" in html
    pack_builder.seal()
    build_task.run(pack.pk)
    live = client.get(reverse("audit:pack-live", args=[pack.pk]))
    assert live.status_code == 286
    assert "Download gatehouse-pack-" in live.content.decode()
    file = client.get(reverse("audit:pack-file", args=[pack.pk]))
    assert file["Content-Disposition"] == f'attachment; filename="gatehouse-pack-{pack.pk}.zip"'
    data = b"".join(file.streaming_content)
    (tmp_path / "pack.zip").write_bytes(data)
    status, output = run_verifier(tmp_path / "pack.zip", "--log-key", pack_builder.vkey)
    assert status == verifier.VERIFIED, output
    download_event = Event.objects.get(type="audit.pack_downloaded")
    assert download_event.actor == world.audrey.pseudonym
    assert f"Pack {pack.pk}" in client.get(reverse("audit:packs")).content.decode()


@pytest.mark.parametrize("username", ["tom", "vera", "olga"])
def test_pack_pages_return_404_without_audit_permission(world, pack_builder, client_for, username):
    pack = pack_builder.pack(world.audrey, project="payments")
    client = client_for(username)
    for url in (
        reverse("audit:packs"), reverse("audit:pack", args=[pack.pk]),
        reverse("audit:pack-live", args=[pack.pk]), reverse("audit:pack-file", args=[pack.pk]),
    ):  # fmt: skip
        assert client.get(url).status_code == 404, url
    assert (
        client.post(reverse("audit:packs"), {"project": "payments", "samples": 1}).status_code
        == 404
    )
    assert not Event.objects.filter(type="audit.pack_downloaded").exists()


def test_project_auditor_cannot_access_full_pack(world, pack_builder, client_for):
    pack = pack_builder.pack(factories.admin(), project="payments", mode=PackMode.FULL)
    client = client_for("audrey")
    for route in ("audit:pack", "audit:pack-live", "audit:pack-file"):
        assert client.get(reverse(route, args=[pack.pk])).status_code == 403
    file = client_for("admin").get(reverse("audit:pack-file", args=[pack.pk]))
    assert file.status_code == 200
    file.close()


def test_download_fails_after_losing_permission(world, pack_builder, client_for):
    pack = pack_builder.pack(world.audrey, project="payments")
    end_membership(world.audrey.memberships.get(project=world.project), by=factories.admin())
    assert client_for("audrey").get(reverse("audit:pack-file", args=[pack.pk])).status_code == 404


def test_unbuilt_pack_cannot_be_downloaded(world, client_for):
    pack = request_pack(PackScope(project="payments"), by=world.audrey)
    client = client_for("audrey")
    response = client.get(reverse("audit:pack-file", args=[pack.pk]), follow=True)
    assert "because it is not ready" in response.content.decode()


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"samples": "999"}, "Enter 500 or less"),
        ({"samples": "5", "change_requests": "twelve"}, "Separate change requests with commas"),
        ({"samples": "5", "since": "2026-02-01", "until": "2026-01-01"}, "must be after its start"),
        ({"samples": "5", "until": "9999-12-31"}, "This date is out of range"),
        ({"samples": "5", "environment": "moon"}, "environment does not exist"),
    ],
)
def test_form_shows_validation_errors(world, client_for, fields, message):
    response = client_for("audrey").post(reverse("audit:packs"), {"project": "payments", **fields})
    assert response.status_code == 422
    assert message in response.content.decode()


# API


def test_api_client_requests_polls_and_downloads_pack(world, pack_builder):
    client = create_api_client(world.audrey, ["read"])
    response = client.post(
        URL, {"project": "payments", "since": "2026-01-01T00:00:00Z", "samples": 3}
    )
    assert response.status_code == 201, response.content
    number = response.json()["id"]
    assert client.get(f"{URL}{number}/file/").status_code == 409
    pack_builder.seal()
    build_evidence_pack(number, worker="one")
    detail = client.get(f"{URL}{number}/").json()
    assert (detail["state"], detail["scope"]["project"]) == ("ready", "payments")
    file = client.get(f"{URL}{number}/file/")
    assert b"".join(file.streaming_content) == read_pack_zip(Pack.objects.get())
    assert [item["id"] for item in client.get(URL).json()["results"]] == [number]


@pytest.mark.parametrize(
    ("body", "status"),
    [
        ({"project": "payments", "mode": "full"}, 403),
        ({}, 403),
        ({"project": "lending"}, 403),
        ({"project": "payments", "samples": 501}, 400),
        ({"project": "payments", "nonsense": 1}, 400),
        ({"project": "payments", "since": "yesterday"}, 400),
        ({"project": "payments", "change_requests": []}, 400),
        ({"project": "payments", "environment": "moon"}, 400),
    ],
)
def test_api_rejects_invalid_or_forbidden_request(world, body, status):
    response = create_api_client(world.audrey).post(URL, body)
    assert response.status_code == status, response.content
    assert not Pack.objects.exists()


def test_api_returns_404_for_inaccessible_pack(world, pack_builder):
    pack = pack_builder.pack(world.audrey, project="payments")
    client = create_api_client(world.tom)
    for url in (f"{URL}{pack.pk}/", f"{URL}{pack.pk}/file/", f"{URL}{2**70}/"):
        assert client.get(url).status_code == 404
    assert client.get(URL).json()["results"] == []


# Command line


@pytest.fixture
def sealing(pack_builder, monkeypatch):
    """Seal and sign the log while the command waits."""
    monkeypatch.setattr(build_pack.time, "sleep", lambda _seconds: pack_builder.seal())
    return pack_builder


def test_command_writes_pack(world, sealing, tmp_path, capsys):
    world.deployed()
    target = tmp_path / "pack.zip"
    call_command(
        "build_pack", "--output", str(target), "--project", "payments", "--sample", "CR-1", "--full",
        "--control", "soc2/CC8.1", "--until", "31.12.2099",
    )  # fmt: skip
    with zipfile.ZipFile(target) as archive:
        assert json.loads(archive.read("control.json"))["control"] == "soc2/CC8.1"
    printed = capsys.readouterr()
    assert printed.out.endswith(f"  {target}\n")
    assert "Period: through 30 Dec 2099 (UTC)\nThe period excludes 2099-12-31." in printed.err
    status, output = run_verifier(target, "--log-key", sealing.vkey)
    assert status == verifier.VERIFIED, output
    assert Event.objects.filter(type="audit.pack_downloaded").exists()


@pytest.mark.parametrize(
    ("output", "message", "built"),
    [("/nonexistent/x.zip", "Cannot write", 0), ("/dev/full", "but could not write the file", 1)],
)
def test_command_reports_write_failure(world, sealing, output, message, built):
    with pytest.raises(CommandError, match=message):
        call_command("build_pack", "--output", output, "--project", "payments")
    assert Pack.objects.count() == built


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["--as", "nobody"], "User .?nobody.? does not exist"),
        (
            ["--as", "tom", "--project", "payments"],
            r"You do not have permission to read the audit log\.",
        ),
        (["--project", "nowhere"], "project does not exist"),
        (["--project", "payments", "--control", "soc2/CC99"], "control does not exist"),
        (["--project", "payments", "--sample", "CR-99"], "Cannot sample CR-99"),
    ],
)
def test_command_reports_why_pack_was_not_built(world, sealing, tmp_path, options, message):
    factories.person("tom")
    with pytest.raises(CommandError, match=message):
        call_command("build_pack", "--output", str(tmp_path / "x.zip"), *options)
    assert not (tmp_path / "x.zip").exists()
