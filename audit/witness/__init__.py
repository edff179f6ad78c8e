"""Witnesses (c2sp.org/tlog-witness v1.0.0): independent parties that track the log's growth.

A witness cosigns a checkpoint only if it extends the last one that it cosigned. A truncated,
restored or forked log therefore gets no more cosignatures, which raises an alert.

``python -m audit.witness`` runs a standalone witness that depends only on ``cryptography``.
"""
