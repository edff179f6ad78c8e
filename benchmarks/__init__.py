"""Benchmarks that compare Gatehouse with a baseline in interleaved rounds of the same run."""
