"""What this app provides to lower layers."""

from catalog.derived.maintenance import DERIVED_TABLES

DERIVED_TABLES.append("assurance.derived_tables.CHANGE_FACTS")
