"""RFC 3161 timestamps, which prove that a checkpoint existed by a given time.

The timestamp covers the checkpoint's three lines without signatures. To verify one manually::

    openssl ts -verify -in checkpoint.tsr -data checkpoint.body -CAfile roots.pem
"""
