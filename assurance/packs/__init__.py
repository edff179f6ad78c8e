"""Evidence packs: audit exports that can be verified without Gatehouse."""
