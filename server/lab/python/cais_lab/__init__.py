"""A Cais lab for tests. See docs/guides/pytest.md and docs/guides/own-tools.md."""
from .lab import Address, Lab, LabError, Report, StatementFailed
from .operations import add_numbers, operation

__all__ = ["Address", "Lab", "LabError", "Report", "StatementFailed", "add_numbers", "operation"]
