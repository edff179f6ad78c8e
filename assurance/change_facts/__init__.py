"""Stored control outcomes and DORA facts of change requests. Evidence packs never read them."""
