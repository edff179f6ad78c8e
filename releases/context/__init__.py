"""The facts of one change request. Every query of an evaluation starts here; see ``change``."""
