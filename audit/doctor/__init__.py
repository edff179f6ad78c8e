"""Checks of the audit log's database protections, run by ``manage.py audit_doctor``.

The checks cannot detect a database superuser who disables a protection and then restores it.
"""
