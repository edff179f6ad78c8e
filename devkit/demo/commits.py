"""Commit titles for each version of the demo images."""

import hashlib
from collections.abc import Sequence
from typing import Any, Final

_TITLES: Final = {
    "3.1.0": ("Post all transactions to the new ledger", "Migrate account balances"),
    "3.2.0": (
        "Add instant transfers between internal accounts (#112)",
        "Include the account ID in error messages",
    ),
    "3.3.0": ("Switch to the new settlement engine (#118)", "Update the runtime to 3.12"),
    "3.3.1": ("Restore the PORT environment variable (#121)",),
    "3.4.0": (
        "Add same-day refunds (#125)",
        "PAY-88: reject duplicate refunds",
        "Test refunds across midnight",
    ),
    "3.4.1": ("Use the exchange rate at transaction time (#127)", "PAY-91: round half to even"),
    "3.4.2": ("Send receipts by email (#130)",),
    "3.5.0": ("Add standing orders (#133)", "PAY-97: handle months with fewer than 31 days"),
}


def build_commits(project: str, version: str, authors: Sequence[object]) -> list[dict[str, Any]]:
    """Return a version's commits, newest first. A project's artifacts share one repository."""
    return [
        {
            "id": hashlib.sha256(f"{project}:{version}:{title}".encode()).hexdigest()[:40],
            "title": title,
            "authors": [authors[number % len(authors)]] if authors else [],
        }
        for number, title in enumerate(_TITLES.get(version, (f"Release {version}",)))
    ]
