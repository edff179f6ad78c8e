"""A pack lists a manual fix with its people, and still verifies."""

import pytest

from assurance.packs.erasure import find_packs_mentioning
from deployments.manual_fixes.actions.record_manual_fix import record_manual_fix
from deployments.manual_fixes.actions.review_manual_fix import review_manual_fix
from tests import factories
from tests.assurance.packs.pack_builder import (
    extract_pack,
    join_references,
    read_pack_zip,
    run_verifier,
)
from tests.assurance.packs.test_tier_scope import read_rows


@pytest.mark.slow
def test_pack_has_the_fix_and_its_review(world, pack_builder, tmp_path):
    world.deployed()
    zoe = factories.member("zoe", world.project, "on-call")
    fix = record_manual_fix(world.staging, reason="Checkout failed.", version="hotfix", by=zoe)
    review_manual_fix(fix, outcome="accepted", notes="It was needed.", by=world.sofia)

    pack = pack_builder.pack(factories.admin(), tier="staging")

    folder = extract_pack(read_pack_zip(pack), tmp_path / "pack")
    assert run_verifier(folder)[0] == 0
    assert join_references(folder)
    [outside] = read_rows(folder / "population/outside_changes.csv")
    assert outside["sentence"] == fix.description
    assert "reviewed and accepted" in (folder / "change_report.csv").read_text()
    assert find_packs_mentioning(zoe.pseudonym) == [pack.pk]
