"""An evidence pack shows how each approver re-authenticated."""

import csv

import pytest

from releases.actions.approve import approve
from tests import factories
from tests.assurance.packs.test_untampered_packs import assert_verified

pytestmark = pytest.mark.core


def test_pack_names_the_method_and_verifies(world, pack_builder, tmp_path):
    request = world.request()
    digest = request.statement.digest
    approve(
        request.pk,
        statement_digest=digest,
        reauthentication="passkey",
        by=factories.person("sofia"),
    )
    assert_verified(pack_builder, tmp_path)
    with (tmp_path / "pack/population/approvals.csv").open(encoding="utf-8-sig") as file:
        assert [row["reauthentication"] for row in csv.DictReader(file)] == ["passkey"]
    texts = [path.read_text(encoding="utf-8") for path in (tmp_path / "pack").rglob("*.txt")]
    assert any("Re-authenticated with a passkey." in text for text in texts)
