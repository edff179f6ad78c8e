"""Erasure receipts and retention pruning."""
