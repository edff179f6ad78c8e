"""Commit titles for each version of the demo images."""

import hashlib
import random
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
    "2.4.0": ("Award double points on birthdays (#58)",),
    "7.1.0": ("Add the new product pages (#402)",),
    "7.2.0": ("Add gift cards to the checkout (#417)",),
    "7.3.0": ("SHOP-311: add discount codes (#425)",),
    "7.3.1": ("Fix the total of carts with a discount code (#426)",),
    "7.4.0": ("Show delivery dates in the cart (#431)",),
    "7.5.0": ("Add saved carts (#440)", "Expire saved carts after 30 days"),
}
_OTHER_TITLES: Final = (
    "Update the dependencies",
    "Retry requests that time out",
    "Cache the most frequent query",
    "Fix paging of long lists",
    "Add request tracing",
)


def build_commits(project: str, version: str, authors: Sequence[object]) -> list[dict[str, Any]]:
    """Return a version's commits, newest first. A project's artifacts share one repository."""
    others = random.Random(f"{project}:{version}").sample(_OTHER_TITLES, 2)  # noqa: S311 -- demo data
    return [
        {
            "id": hashlib.sha256(f"{project}:{version}:{title}".encode()).hexdigest()[:40],
            "title": title,
            "authors": [authors[number % len(authors)]] if authors else [],
        }
        for number, title in enumerate(_TITLES.get(version, others))
    ]
