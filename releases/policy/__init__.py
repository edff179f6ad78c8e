"""Policy documents, baseline policies and approval quorums."""
