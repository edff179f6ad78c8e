"""Which approval rules apply to a change request, and how far they are met."""
