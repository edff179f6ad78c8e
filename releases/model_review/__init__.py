"""Model cards and champion-challenger comparisons."""
