"""A Cais lab for tests. See docs/guides/pytest.md."""
from .lab import Address, Lab, LabError, Report, StatementFailed

__all__ = ["Address", "Lab", "LabError", "Report", "StatementFailed"]
