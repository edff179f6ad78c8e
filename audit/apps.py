"""The audit app: events, the Merkle tree, checkpoints and streaming."""

from django.apps import AppConfig


class AuditConfig(AppConfig):
    name = "audit"
    verbose_name = "Audit"
