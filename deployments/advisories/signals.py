"""Signals for higher layers. Each is sent inside the transaction that makes the change."""

from typing import Final

from django.dispatch import Signal

matches_changed: Final = Signal()
"""``report_ids``: the reports that were just matched, or whose matches changed."""

feeds_changed: Final = Signal()
"""A feed's status or the settings changed, which can change the coverage of every report."""
