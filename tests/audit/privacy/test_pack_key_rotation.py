"""Packs and erasure receipts from before and after a rotation of the pack key verify."""

import pytest

from assurance.packs.signing_key import load_or_create_pack_key
from audit.models import Event
from tests.assurance.packs.pack_builder import read_pack_zip, run_verifier
from tests.support.audit_log import ORIGIN

pytestmark = pytest.mark.core


def test_old_and_new_signatures_verify(
    transactional_db, world, pack_builder, erased, settings, tmp_path
):
    settings.PACK_KEY_FILE = str(tmp_path / "pack-key")
    old = load_or_create_pack_key(tmp_path / "pack-key")

    def sign(user):
        receipt = bytes(erased(user).receipt)
        return [receipt, read_pack_zip(pack_builder.pack(world.audrey, project="payments"))]

    def verify(data, *keys):
        (tmp_path / "signers").write_bytes(b"".join(key.allowed_signers(ORIGIN) for key in keys))
        (tmp_path / "signed.zip").write_bytes(data)
        options = ("--log-key", pack_builder.vkey, "--signers", tmp_path / "signers")
        return run_verifier(tmp_path / "signed.zip", *options)

    before = sign(world.sofia)
    new = load_or_create_pack_key(tmp_path / "new-pack-key")
    (tmp_path / "new-pack-key").replace(settings.PACK_KEY_FILE)
    after = sign(world.tom)

    for data in (*before, *after):
        status, output = verify(data, old, new)
        assert status == 0, output
    for data in after:
        assert "not one of the allowed signers" in verify(data, old)[1]
    assert Event.objects.filter(type="audit.pack_key_announced").count() == 2
