"""Download OSV and CISA's KEV catalog, and match them against the indexed packages (docs/adr/0050)."""
