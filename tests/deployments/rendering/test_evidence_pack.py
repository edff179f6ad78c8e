"""An evidence pack has the diff that each sampled change was approved with."""

from base64 import b64encode
from pathlib import Path

import pytest

from assurance.packs.signing_key import load_or_create_pack_key
from audit.verify import gatehouse_verify as verifier
from releases.models import RenderedDiff
from tests import factories
from tests.assurance.packs.pack_builder import (
    PackBuilder,
    extract_pack,
    read_pack_zip,
    resign_manifest,
    run_verifier,
)
from tests.deployments.rendering.shop import TEMPLATE
from tests.deployments.rendering.test_approval import PASSWORD, repeat_dry_run


def get_diff_path(folder, request):
    name = request.statement.digest.removeprefix("sha256:")
    return folder / f"samples/{request.label}/manifest-diffs/{name}.txt"


@pytest.mark.django_db(transaction=True)
def test_pack_has_the_approved_diffs(shop, settings, tmp_path, client):
    settings.LOG_ROOT, settings.WITNESS_POLICY_FILE = tmp_path / "published", ""
    pack_builder = PackBuilder(settings.LOG_ROOT)
    lost = shop.deploy()
    RenderedDiff.objects.update(ciphertext="encrypted with a lost key")
    approved = shop.submit(values={"replicas": 3, "password": PASSWORD})
    shop.approve(approved)
    client.force_login(factories.person("tom"))
    shown = client.get(f"/change-requests/{approved.label}/?diff=text").text
    shop.set_chart(TEMPLATE.replace("name: cache", "name: unapproved"))
    assert repeat_dry_run(shop, approved).state == "awaiting_approval"

    pack = pack_builder.pack(factories.admin(), project="payments")

    folder = extract_pack(read_pack_zip(pack), tmp_path / "pack")
    path = get_diff_path(folder, approved)
    assert list(folder.glob("samples/*/manifest-diffs/*")) == [path]
    assert "+  replicas: 3" in shown
    assert path.read_text().endswith(f"chart: shop 1.0.0\n\n{shown}")
    assert path.name in (folder / f"samples/{approved.label}/summary.txt").read_text()
    assert "Not included" in (folder / f"samples/{lost.label}/summary.txt").read_text()
    content = b"".join(file.read_bytes() for file in folder.rglob("*") if file.is_file())
    assert PASSWORD.encode() not in content
    assert b64encode(PASSWORD.encode()) not in content
    status, output = run_verifier(folder, "--log-key", pack_builder.vkey)
    assert status == verifier.VERIFIED, output
    assert "limit manifest diffs:" in output

    approved.refresh_from_db()
    path.rename(get_diff_path(folder, approved))
    resign_manifest(folder, load_or_create_pack_key(Path(settings.PACK_KEY_FILE)))
    status, output = run_verifier(folder, "--log-key", pack_builder.vkey)
    assert status != verifier.VERIFIED
    assert "No decision in the sample refers to the diff" in output
