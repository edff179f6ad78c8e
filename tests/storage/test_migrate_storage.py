"""``manage.py migrate_storage``."""

from dataclasses import replace
from io import StringIO

import pytest
from django.core.files.base import ContentFile
from django.core.files.storage import storages
from django.core.management import CommandError, call_command
from django.db import connections
from django.utils import timezone

from assurance.packs.models import Pack
from audit.integrity.verification import verify_log
from releases.evidence.storage import get_storage_path, open_evidence_file
from releases.models import Evidence
from tests.assurance.packs.pack_builder import read_pack_zip
from tests.support.audit_log import write
from tests.support.closed_port import CLOSED_PORT, CLOSED_URL
from tests.support.object_store import create_bucket, requires_object_store, use_bucket

pytestmark = [requires_object_store, pytest.mark.slow, pytest.mark.usefixtures("local_directories")]


def migrate(*arguments):
    output = StringIO()
    call_command("migrate_storage", *arguments, stdout=output, stderr=output)
    return output.getvalue()


def test_files_are_copied_verified_and_resumed(world, pack_builder, settings):
    world.deployed()
    pack = pack_builder.pack(world.audrey, project="payments")
    content, digest = read_pack_zip(pack), Evidence.objects.get().sha256
    bucket = create_bucket()

    use_bucket(settings, replace(bucket, endpoint=CLOSED_URL))
    with pytest.raises(CommandError, match=r"unreachable\. Run the command again"):
        migrate()
    use_bucket(settings, bucket)
    with pytest.raises(CommandError, match="without a verified copy"):
        migrate("--check")
    assert not storages["log"].exists("checkpoint")
    assert "packs: 1 copied" in migrate()

    storages["evidence"].save(get_storage_path(digest), ContentFile(b"damaged"))
    output = migrate()
    assert "evidence: 1 copied" in output
    assert "packs: 1 already copied" in output
    migrate("--check")
    assert read_pack_zip(pack) == content
    open_evidence_file(digest).close()

    # After the switch, the local files must not undo a deletion or replace the newer checkpoint.
    write()
    pack_builder.seal()
    Pack.objects.update(removed_at=timezone.now())
    with pytest.raises(CommandError, match="The bucket already has"):
        migrate()
    assert not storages["packs"].exists(pack.stored_name)
    assert verify_log().findings == []


def test_database_outage_is_explained(db, settings):
    use_bucket(settings, create_bucket())
    working = connections["default"]
    connections["default"] = working.copy()
    connections["default"].settings_dict |= {"HOST": "127.0.0.1", "PORT": CLOSED_PORT}
    try:
        with pytest.raises(CommandError, match=r"Cannot use the database: .*Check DATABASE_URL"):
            call_command("migrate_storage", stdout=StringIO(), skip_checks=False)
    finally:
        connections["default"] = working


def test_corrupted_file_is_reported_and_not_copied(db, settings):
    name = get_storage_path("a" * 64)
    storages["evidence"].save(name, ContentFile(b"other content"))
    use_bucket(settings, create_bucket())
    errors = StringIO()

    with pytest.raises(CommandError, match="without a verified copy in the bucket: 1"):
        call_command("migrate_storage", stdout=StringIO(), stderr=errors)

    assert errors.getvalue() == f"evidence/{name}: corrupted\n"
    assert not storages["evidence"].exists(name)


def test_missing_bucket_setting_or_files_are_reported(db, settings):
    with pytest.raises(CommandError, match="Set STORAGE_S3_BUCKET"):
        migrate()
    use_bucket(settings, create_bucket())
    with pytest.raises(CommandError, match="No files were found"):
        migrate()
