"""Personal data in the audit log: encryption, erasure, legal holds and retention."""
