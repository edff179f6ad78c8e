"""With both the database and the signer's key, a rewrite is detectable only from outside Gatehouse."""

import pytest

from audit.fallbacks.distribution import distribute_checkpoint
from audit.integrity.alerts import get_open_integrity_alerts
from audit.publishing.reader import LogFiles
from audit.tlog.errors import InvalidProof
from audit.tlog.merkle import check_consistency, compute_root
from audit.tlog.policy_file import parse_policy
from audit.witness.cosigning import CosignatureCollector
from tests.audit.sealed_log import tamper
from tests.audit.tampering.forgery import forge_the_whole_tree, truncate_log
from tests.audit.witness.process import WitnessProcess
from tests.support.audit_log import url

pytestmark = [pytest.mark.core, pytest.mark.django_db(transaction=True)]


@pytest.fixture
def witnessed(log, tmp_path):
    process = WitnessProcess(tmp_path, str(log.key.verifier))
    lines = [f"log {log.key.verifier}", f"witness w1 {process.vkeys[0]} {process.url}", "quorum w1"]
    cosigning = CosignatureCollector(parse_policy("\n".join([*lines, ""]).encode()), url("signer"))
    assert cosigning.run_once() == 1
    yield cosigning
    process.stop()


def rewrite_everything(log):
    """Change one entry, then sign the resulting tree with the real key and publish it."""
    forge_the_whole_tree()
    tamper(
        "DELETE FROM audit_cosignature", "DELETE FROM audit_quorum", "DELETE FROM audit_checkpoint"
    )
    log.seal()


def test_internal_verification_misses_history_rewritten_with_signer_key(log, findings):
    rewrite_everything(log)
    assert findings() == ""


def test_witness_rejects_rewritten_history(log, witnessed):
    rewrite_everything(log)
    assert witnessed.run_once() == 0
    assert "The log was forked" in get_open_integrity_alerts()[0].sentence


def test_witness_rejects_extension_of_rewritten_history(log, witnessed):
    rewrite_everything(log)
    log.grow(40)
    assert witnessed.run_once() == 0
    assert "The log was forked" in get_open_integrity_alerts()[0].sentence


def test_witness_rejects_truncated_history(log, witnessed):
    truncate_log(12)
    tamper("DELETE FROM audit_cosignature", "DELETE FROM audit_quorum")
    log.seal()
    assert witnessed.run_once() == 0
    assert "Published entries are missing" in get_open_integrity_alerts()[0].sentence


def test_stored_checkpoint_contradicts_rewritten_history(log, tmp_path, settings):
    (tmp_path / "store").mkdir()
    settings.CHECKPOINT_STORE_PLACE = str(tmp_path / "store")
    assert distribute_checkpoint() == []
    rewrite_everything(log)
    [error] = distribute_checkpoint()
    assert "contains a different checkpoint of the same size" in error


def test_rewritten_history_has_no_consistency_proof(log):
    """Anyone who saved a checkpoint from an email or webhook can request this proof."""
    before = compute_root(log.leaves)
    rewrite_everything(log)
    log.grow(30)
    path = LogFiles(log.root).consistency_path(20, 50)
    with pytest.raises(InvalidProof):
        check_consistency(20, 50, path, before, compute_root(log.leaves))


def test_entries_appended_with_stolen_key_are_not_detected(log, witnessed, findings):
    """Forged entries that are only appended look like any other growth of the log."""
    log.grow(1, "forged/1")
    assert witnessed.run_once() == 1
    assert findings() == ""
