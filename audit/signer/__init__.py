"""Signs and publishes checkpoints of the committed tree (docs/adr/0016).

The signer has its own key and state file, so it detects a restored, forked or modified database. It
uses psycopg and files, without Django.
"""
