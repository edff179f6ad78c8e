"""Forms for one gate or approval rule of a policy document."""
