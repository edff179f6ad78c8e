"""Fixtures for privacy tests: a project with some history and two privacy officers."""

import pytest

from tests.support.trigger_bypass import disable_triggers


@pytest.fixture
def pack_builder(transactional_db, settings, tmp_path):
    from tests.assurance.packs.pack_builder import PackBuilder  # noqa: PLC0415 -- needs Django
    from tests.support.audit_log import SignerFixture, sequence  # noqa: PLC0415 -- needs Django

    signing = SignerFixture(tmp_path)

    class Published(PackBuilder):
        """A log published by the real signer, because receipts need proofs from the published files."""

        def seal(self, *more_keys, at=0):
            sequence()
            signing.sign()

    settings.LOG_ROOT = signing.root
    settings.WITNESS_POLICY_FILE = ""
    return Published(settings.LOG_ROOT, key=signing.key)


@pytest.fixture
def officers(db):
    """Vera and Dora, who have the manage_privacy permission."""
    from catalog.actions.set_global_permissions import set_global_permissions  # noqa: PLC0415 -- needs Django
    from tests import factories  # noqa: PLC0415 -- needs Django

    admin = factories.admin()
    return [
        set_global_permissions(factories.person(username), permissions=["manage_privacy"], by=admin)
        for username in ("vera", "dora")
    ]


@pytest.fixture
def erased(pack_builder, officers):
    """Return a function that requests, confirms and runs an erasure, then issues the receipt."""
    from assurance.privacy.erasure_receipts import issue_erasure_receipt  # noqa: PLC0415 -- needs Django
    from audit.privacy.models import Erasure  # noqa: PLC0415 -- needs Django
    from catalog.actions.confirm_erasure import confirm_erasure  # noqa: PLC0415 -- needs Django
    from catalog.actions.erase_user import erase_user  # noqa: PLC0415 -- needs Django
    from catalog.actions.request_erasure import request_erasure  # noqa: PLC0415 -- needs Django

    def run(user):
        vera, dora = officers
        erasure = request_erasure(user, basis="withdrawn", by=vera)
        confirm_erasure(erasure.pk, by=dora)
        erase_user(erasure.pk)
        pack_builder.seal()
        assert issue_erasure_receipt(erasure.pk)
        return Erasure.objects.get(pk=erasure.pk)

    return run


@pytest.fixture
def restore_account(transactional_db):
    """Simulate a backup restore that brings back an account and its key but leaves the log as is."""
    import psycopg  # noqa: PLC0415 -- only here

    from catalog.models import User  # noqa: PLC0415 -- needs Django
    from tests.support.audit_log import url  # noqa: PLC0415 -- needs Django

    class Backup:
        def remember(self, user):
            with psycopg.connect(url("postgres")) as connection:
                key = connection.execute(
                    "SELECT wrapped FROM audit_subjectkey WHERE subject = %s", [user.pseudonym]
                ).fetchone()
            return User.objects.filter(pk=user.pk).values().get(), key

        def restore(self, snapshot):
            row, (wrapped,) = snapshot
            User.objects.filter(pk=row["id"]).update(**row)
            with (
                psycopg.connect(url("postgres")) as connection,
                disable_triggers(connection, "audit_subjectkey"),
            ):
                connection.execute(
                    "UPDATE audit_subjectkey SET wrapped = %s, destroyed_at = NULL WHERE subject = %s",
                    [wrapped, row["pseudonym"]],
                )

    return Backup()
