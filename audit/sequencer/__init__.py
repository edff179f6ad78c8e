"""Appends committed events to the Merkle tree. Several may run, and one leads (docs/adr/0013).

Uses psycopg without Django to keep the loop fast and the process minimal.
"""
