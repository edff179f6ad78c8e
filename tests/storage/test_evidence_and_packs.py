"""Evidence and packs in a bucket: uploads, downloads, outages, retention and erasure."""

from datetime import timedelta

import pytest
from django.core.files.storage import storages
from django.core.files.uploadedfile import SimpleUploadedFile
from django.db import transaction
from django.urls import reverse
from django.utils import timezone

from assurance.packs.build import build_evidence_pack
from audit.models import Event
from audit.verify import gatehouse_verify as verifier
from common.storage.files import iter_files
from releases.evidence.retention import prune_evidence
from releases.evidence.storage import get_storage_path
from releases.models import Evidence
from tests import factories
from tests.assurance.packs.pack_builder import run_verifier
from tests.support.api_clients import create_api_client
from tests.support.object_store import requires_object_store, use_bucket

pytestmark = [requires_object_store, pytest.mark.slow]

REPORT = b'<testsuite name="outage" tests="1"><testcase name="retry"/></testsuite>'


def test_upload_during_an_outage_records_nothing_and_can_be_retried(
    world, bucket, unreachable, settings
):
    api = create_api_client(world.priya)
    path = f"/api/v1/artifact-versions/{world.version().pk}/evidence/"

    def upload():
        data = {"kind": "junit", "file": SimpleUploadedFile("junit.xml", REPORT)}
        return api.post(path, data, format="multipart", HTTP_IDEMPOTENCY_KEY="outage")

    before = Evidence.objects.count(), Event.objects.count()
    use_bucket(settings, unreachable)
    response = upload()
    assert (response.status_code, response.json()["code"]) == (503, "evidence_not_kept")
    assert "the object store is unreachable. Nothing was recorded." in response.json()["detail"]
    assert (Evidence.objects.count(), Event.objects.count()) == before

    use_bucket(settings, bucket)
    raw = f"/api/v1/evidence/{upload().json()['id']}/raw/"
    assert api.get(raw).getvalue() == REPORT
    use_bucket(settings, unreachable)
    assert api.get(raw).status_code == 503, "an outage is not a lost file"


def test_pack_waits_out_an_outage_verifies_and_is_removed_by_an_erasure(
    world, bucket, unreachable, pack_builder, erased, settings, client, tmp_path
):
    world.deployed()
    pack = pack_builder.request(world.audrey, project="payments")
    use_bucket(settings, unreachable)
    waiting = build_evidence_pack(pack.pk, worker="one")
    assert waiting.state == "waiting"
    assert "the object store is unreachable" in waiting.reason

    use_bucket(settings, bucket)
    pack = build_evidence_pack(pack.pk, worker="two")
    assert (pack.state, pack.omitted_attachments) == ("ready", {})
    download = reverse("audit:pack-file", args=[pack.pk])
    assert client.get(download).status_code == 302
    client.force_login(world.audrey)
    response = client.get(download)
    assert int(response["Content-Length"]) == pack.size
    (tmp_path / "pack.zip").write_bytes(response.getvalue())
    status, output = run_verifier(tmp_path / "pack.zip", "--log-key", pack_builder.vkey)
    assert status == verifier.VERIFIED, output
    assert "attachments:" not in output

    use_bucket(settings, unreachable)
    client.raise_request_exception = False
    response = client.get(download)
    assert response.status_code == 503
    assert "Storage unavailable" in response.text

    use_bucket(settings, bucket)
    assert erased(factories.person("tom")).packs == [pack.pk]
    assert list(iter_files(storages["packs"])) == []


def test_retention_deletes_only_expired_files(world, bucket):
    world.evidence(world.version())
    cutoff = timezone.now() + timedelta(microseconds=1)
    recent = world.evidence(world.version(), REPORT)

    with transaction.atomic():
        prune_evidence(None, cutoff, 100)

    stored = [file.name for file in iter_files(storages["evidence"])]
    assert stored == [get_storage_path(recent.sha256)]
