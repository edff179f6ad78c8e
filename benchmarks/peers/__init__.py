"""Compare the audit log with django-auditlog, django-pghistory and django-simple-history.

These libraries are installed in a separate environment (requirements/peers.lock), because Gatehouse
does not depend on them.
"""
