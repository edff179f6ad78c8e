"""Find ticket keys such as ``PAY-123`` in text, and link them to a project's tracker."""

import re
from collections.abc import Iterable
from typing import Final

PROJECT_KEY: Final = r"[A-Z][A-Z0-9_]{1,20}"
ISSUE_KEY: Final = re.compile(rf"\b{PROJECT_KEY}-[1-9][0-9]{{0,9}}\b")
LOOKALIKES: Final = (
    "AES-", "AGPL-", "BSD-", "COVID-", "CR-", "CVE-", "CWE-", "GHSA-", "GPL-", "GPT-", "HTTP-", "ISO-",
    "LGPL-", "PEP-", "PYSEC-", "RFC-", "RUSTSEC-", "SHA-", "TLS-", "UTF-",
)  # fmt: skip
"""The prefixes of strings that are usually not tickets."""


def find_ticket_keys(text: str) -> list[str]:
    """Return the distinct keys, in order."""
    return [key for key in dict.fromkeys(ISSUE_KEY.findall(text)) if not key.startswith(LOOKALIKES)]


def build_ticket_url(ticket: str, prefixes: Iterable[str], jira_site: str) -> str:
    """Return the URL for a key or URL; empty if its tracker is unknown.

    Args:
        prefixes: ticket URLs without the number, such as ``https://example.com/browse/PAY-``.
    """
    if re.fullmatch(r"https?://\S+", ticket):
        return ticket
    if not ISSUE_KEY.fullmatch(ticket):
        return ""
    project, _, number = ticket.rpartition("-")
    for prefix in prefixes:
        if re.split(r"[/=]", prefix)[-1].upper() == f"{project}-":
            return f"{prefix}{number}"
        jira_site = jira_site or prefix.rpartition("/browse/")[0]
    return f"{jira_site.rstrip('/')}/browse/{ticket}" if jira_site else ""
