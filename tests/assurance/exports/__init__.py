"""Tests for bulk audit log exports."""
