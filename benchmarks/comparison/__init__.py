"""Compare the CPU cost of the working tree with that of another commit."""
