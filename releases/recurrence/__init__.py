"""Recurrence rules of freezes and change windows."""
