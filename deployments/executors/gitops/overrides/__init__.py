"""Find settings of Argo CD and Flux that would undo an approved change after its commit."""
