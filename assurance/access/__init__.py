"""Access reviews: a project's access grants, their origin, and separation-of-duties conflicts."""
