"""Approval statements, approver eligibility and separation of duties."""
