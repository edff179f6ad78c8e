"""What approvers should weigh about a change request, whatever its policy requires."""
