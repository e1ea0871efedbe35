"""Compares MySQL's functions with MariaDB and MySQL 8."""
