"""Saved audit log filters, either private or shared with a project's auditors."""
