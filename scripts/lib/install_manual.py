# SPDX-License-Identifier: Apache-2.0
"""Installs the manual as Markdown, and lists its files relative to DIRECTORY. Usage: install_manual.py DIRECTORY

Like the site, the installed manual includes every file that its pages link to, so it needs neither the source tree nor the SDK's package.
"""
import os
import re
import sys
from pathlib import Path

import site_pages
from site_pages import ROOT

PAGES = ("docs/**/*.md", "connectors/**/README.md", "connectors/**/config.example.toml", "CHANGELOG.md")


def installed_path(file: Path) -> Path:
    """Returns a file's path below the manual's directory: its path in the source tree, with `manual` in place of `docs`."""
    docs = ROOT / "docs"
    return "manual" / file.relative_to(docs) if file.is_relative_to(docs) else file.relative_to(ROOT)


def installed_text(page: Path) -> str:
    def to_installed(link: re.Match[str]) -> str:
        if not link["path"]:
            return link[0]
        return os.path.relpath(installed_path((page.parent / link["path"]).resolve()), installed_path(page).parent)

    return site_pages.edit_prose(page.read_text(encoding="utf-8"),
                                 lambda prose: site_pages.LINK.sub(to_installed, site_pages.name_omitted_files(page, prose)))


def main() -> None:
    directory = Path(sys.argv[1])
    # Like CMake's own installation, this gives the same permissions under any umask.
    os.umask(0o022)
    pages = [page for pattern in PAGES for page in ROOT.glob(pattern) if not site_pages.is_for_contributors(page)]
    for file in site_pages.with_linked_files(pages):
        target = directory / installed_path(file)
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(installed_text(file).encode() if file.suffix == ".md" else file.read_bytes())
        print(installed_path(file))


if __name__ == "__main__":
    main()
