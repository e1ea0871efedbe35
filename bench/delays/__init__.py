"""Tidegate beside PostgreSQL on slow disks and links."""
