"""Demo data: two projects, users in every role, several weeks of history and pending work.

The data is created through the regular actions with a backdated clock (see ``clock``), so the demo
shows only states that Gatehouse can really produce.
"""
