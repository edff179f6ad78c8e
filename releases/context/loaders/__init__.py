"""The queries that exist for evaluations. The context calls them.

A query that actions or pages need too stays with its subject, such as ``contents`` or ``history``.
"""
