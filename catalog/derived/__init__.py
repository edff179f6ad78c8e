"""Tables of stored answers, which can always be derived again from other tables. See ADR 0044."""
