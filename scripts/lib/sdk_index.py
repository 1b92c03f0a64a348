# SPDX-License-Identifier: Apache-2.0
"""Fails unless docs/reference/sdk-headers.md links to every public SDK header, and only to headers that exist."""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = ROOT / "docs/reference/sdk-headers.md"


def main() -> int:
    text = PAGE.read_text(encoding="utf-8")
    listed = {(PAGE.parent / link).resolve() for link in re.findall(r"\]\(([^)]+\.h(?:pp)?)\)", text)}
    headers = {header for folder in ("sdk/include", "sdk/testing/include") for header in (ROOT / folder).rglob("*.h*")}
    findings = [f"add a link to {header.relative_to(ROOT)}" for header in sorted(headers - listed)]
    findings += [f"remove the link to {header.relative_to(ROOT)}" for header in sorted(listed - headers)]
    for finding in findings:
        print(f"{PAGE.relative_to(ROOT)}: {finding}")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
