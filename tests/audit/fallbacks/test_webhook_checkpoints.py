"""Webhook payloads include the latest checkpoint."""

import pytest

from audit.fallbacks.attachment import get_checkpoint_attachment
from audit.tlog.notes import open_checkpoint
from deployments.executors.webhook import delivery
from tests.audit.sealed_log import SealedLog

pytestmark = pytest.mark.django_db(transaction=True)


def test_attachment_is_none_before_first_checkpoint(db):
    assert get_checkpoint_attachment() is None


def test_attachment_is_latest_signed_checkpoint(tmp_path, settings):
    log = SealedLog(tmp_path / "log", settings)
    log.grow(3)
    log.grow(3)
    checkpoint, _, _ = open_checkpoint(get_checkpoint_attachment().encode(), [log.key.verifier])
    assert checkpoint.size == 6


def test_webhook_executor_uses_checkpoint_attachment():
    assert delivery.get_checkpoint_attachment is get_checkpoint_attachment
