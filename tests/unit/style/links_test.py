#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that relative Markdown links and their anchors resolve, and that every page under docs/ is linked from another page."""
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def prose(page):
    return re.sub(r"^ *```.*?^ *```", "", page.read_text(encoding="utf-8"), flags=re.MULTILINE | re.DOTALL)


def anchors(page):
    return {re.sub(r"[^-\w ]", "", title.lower()).replace(" ", "-") for title in re.findall(r"^#+ (.*)", prose(page), re.MULTILINE)}


def check_links(pages, root):
    """Returns the (page, message) of each link that leads nowhere or out of `root`, and the files that other pages link to."""
    findings, linked = [], set()
    for page in pages:
        for link in re.findall(r"\]\(([^):\s]+)\)", re.sub(r"`[^`\n]*`", "", prose(page))):
            path, _, anchor = link.partition("#")
            target = (page.parent / path).resolve() if path else page
            if target != page:
                linked.add(target)
            if not target.is_relative_to(root) or not target.exists() or (anchor and target.suffix == ".md" and anchor not in anchors(target)):
                findings.append((page, f"broken link: {link}"))
    return findings, linked


def main():
    names = subprocess.check_output(["git", "ls-files", "-co", "--exclude-standard", "*.md"], cwd=ROOT, text=True).splitlines()
    pages = [ROOT / name for name in names if (ROOT / name).is_file()]
    findings, linked = check_links(pages, ROOT)
    findings += [(page, "no page links here") for page in pages if page.is_relative_to(ROOT / "docs") and page not in linked]
    for page, message in findings:
        print(f"{page.relative_to(ROOT)}: {message}")
    print(f"links: {len(pages)} pages, {len(findings)} findings")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
