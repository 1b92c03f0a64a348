# SPDX-License-Identifier: Apache-2.0
"""Writes the names that each public SDK header declares into its row of docs/reference/sdk-headers.md. Fails if a header has no row.

With --check, also fails if a row's names are out of date, and writes nothing.
"""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = ROOT / "docs/reference/sdk-headers.md"
ROW = re.compile(r"^(?P<start>\| \[`[^`]+`\]\((?P<link>[^)]+\.hpp)\) \| [^|]+ \|).*", re.MULTILINE)
# A namespace of one line has no closing comment.
DETAIL = re.compile(r"^namespace (?:sluice::)?detail \{\n(?:[^\n]*\n\}$|.*?^\}  // namespace)", re.MULTILINE | re.DOTALL)
# clang-format puts only declarations at namespace scope in the first column.
DECLARATION = re.compile(r"""^(?: (?:class|struct|enum(?:\ class)?)\ (?:\[\[\w+\]\]\ )?(\w+)\b(?!;)
                                | using\ (\w+)\ =
                                | \#define\ (SLUICE_\w+)\(
                                | (?!static_assert|template)[a-zA-Z\[][^=(\n]*[ &*](?!enum_names)([a-z]\w*)\( )""", re.MULTILINE | re.VERBOSE)


def declared_names(header: Path) -> list[str]:
    code = DETAIL.sub("", header.read_text(encoding="utf-8"))
    return list(dict.fromkeys("".join(groups) for groups in DECLARATION.findall(code)))


def current_row(row: re.Match[str]) -> str:
    names = ", ".join(f"`{name}`" for name in declared_names(PAGE.parent / row["link"]))
    return f"{row['start']} {names} |"


def main() -> int:
    text = PAGE.read_text(encoding="utf-8")
    listed = {(PAGE.parent / link).resolve() for link in re.findall(r"\]\(([^)]+\.h(?:pp)?)\)", text)}
    headers = {header for folder in ("sdk/include", "sdk/testing/include") for header in (ROOT / folder).rglob("*.h*")}
    findings = [f"add a row for {header.relative_to(ROOT)}" for header in sorted(headers - listed)]
    findings += [f"remove the row of {header.relative_to(ROOT)}" for header in sorted(listed - headers)]
    if not findings and sys.argv[1:] == ["--check"]:
        findings = [f"the names of {row['link']} are out of date; run scripts/update-docs" for row in ROW.finditer(text) if row[0] != current_row(row)]
    elif not findings:
        PAGE.write_text(ROW.sub(current_row, text), encoding="utf-8")
    for finding in findings:
        print(f"{PAGE.relative_to(ROOT)}: {finding}")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
