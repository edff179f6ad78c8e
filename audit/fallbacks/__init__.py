"""External copies of checkpoints, which can later prove that the log was modified.

Copies are weaker than witnesses because they cannot reject a checkpoint. They never block the log.
"""
