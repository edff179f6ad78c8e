"""Report parsers and signature checks: bytes in, facts out, no database."""
