"""One backed-up installation per test module."""

from io import BytesIO
from itertools import count

import pytest
from django.core.files.base import ContentFile
from django.core.files.storage import storages


@pytest.fixture(scope="module")
def source(django_db_setup, django_db_blocker, tmp_path_factory):
    """An installation with a full tile, which signed more entries after its backup."""
    from assurance.packs.signing_key import load_or_create_pack_key  # noqa: PLC0415 -- needs Django
    from releases.evidence.storage import hash_stream, store_evidence_file  # noqa: PLC0415 -- needs Django
    from tests import factories  # noqa: PLC0415 -- needs Django
    from tests.portal.backup.installation import BackupInstallation  # noqa: PLC0415 -- needs Django

    site = BackupInstallation(tmp_path_factory.mktemp("source"), migrated=True)
    backups = tmp_path_factory.mktemp("backups")
    site.backup, site.keys = backups / "backup.tar", backups / "keys.tar"
    load_or_create_pack_key(site.home / "pack-key")
    (site.home / "secrets").mkdir()
    (site.home / "secrets" / "chat").write_text("a webhook secret")
    with django_db_blocker.unblock():
        with site.active():
            factories.project()
            report = BytesIO(b"<testsuite/>" * 1000)
            store_evidence_file(report, hash_stream(report)[0])
            storages["packs"].save("1/pack.zip", ContentFile(b"a pack"))
        site.sign(events=300)
        site.at_backup = site.signing.checkpoint
        site.manage("backup", site.backup, "--keys", site.keys)
        site.sign(events=5)
    yield site
    site.drop()


@pytest.fixture
def make_site(source, tmp_path, django_db_blocker):
    """Return a function that creates an installation, by default with the source's signer key."""
    from tests.portal.backup.installation import BackupInstallation  # noqa: PLC0415 -- needs Django

    sites, numbers = [], count()

    def make(**options):
        sites.append(
            BackupInstallation(tmp_path / f"site-{next(numbers)}", **{"key_of": source} | options)
        )
        return sites[-1]

    with django_db_blocker.unblock():
        yield make
    for site in sites:
        site.drop()
