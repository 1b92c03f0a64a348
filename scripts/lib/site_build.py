# SPDX-License-Identifier: Apache-2.0
"""Builds the site for scripts/site.sh. Usage: site_build.py TOOLS OUTPUT

MkDocs reads one directory, so the pages and every file that they link to are copied to a temporary one, under their paths in the repository.
"""
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import site_pages
from site_pages import ROOT, Entry, Shortcut

REQUIRED = ("docs/**/*.md", "connectors/sources/*/README.md", "connectors/sinks/*/README.md")
# Material loads Mermaid from a CDN when a page has such a block.
REMOTE = re.compile(r"""<(?:script|img|iframe|link|source|video)\b[^>]*\b(?:src|href)=["']?(?:https?:)?//[^>]*>|<pre class="mermaid">""")
NOT_SEARCHED = "---\nsearch: {exclude: true}\n---\n"
LISTING = "---\nsearch: {exclude: true}\nhide: [navigation, toc]\n---\n"


def pages_of(entries: list[Entry]) -> Iterator[Path]:
    for entry in entries:
        if isinstance(entry, Path):
            yield entry
        elif not isinstance(entry, Shortcut):
            yield from pages_of(entry[1])


def nav_item(entry: Entry) -> object:
    if isinstance(entry, Path):
        return str(entry.relative_to(ROOT))
    if isinstance(entry, Shortcut):
        return {site_pages.title(entry.page): str(entry.page.relative_to(ROOT).with_suffix(".html"))}
    return {entry[0]: [nav_item(child) for child in entry[1]]}


def copy_pages(listed: list[Path], directory: Path) -> None:
    for file in site_pages.with_linked_files(listed):
        target = directory / file.relative_to(ROOT)
        target.parent.mkdir(parents=True, exist_ok=True)
        if file.suffix == ".md":
            target.write_text(("" if file in listed else NOT_SEARCHED) + site_pages.for_mkdocs(file), encoding="utf-8")
        elif site_pages.is_source(file):
            Path(f"{target}.md").write_text(LISTING + site_pages.listing(file), encoding="utf-8")
        else:
            shutil.copy(file, target)


def copy_assets(tools: Path, directory: Path) -> None:
    directory.mkdir()
    shutil.copy(ROOT / "scripts/site/site.css", directory)
    shutil.copy(ROOT / "runtime/api/console/web/icon.svg", directory)
    shutil.copy(tools / "node_modules/iframe-worker/shim/index.js", directory / "iframe-worker.js")
    shutil.copy(tools / "node_modules/iframe-worker/LICENSE", directory / "iframe-worker.LICENSE")


def run_mkdocs(tools: Path, navigation: list[Entry], output: Path) -> bool:
    with tempfile.TemporaryDirectory(prefix="sluice-site-") as scratch:
        pages, config = Path(scratch, "pages"), Path(scratch, "mkdocs.yml")
        copy_pages(list(pages_of(navigation)), pages)
        copy_assets(tools, pages / "assets")
        settings = {"INHERIT": str(ROOT / "scripts/site/mkdocs.yml"), "docs_dir": str(pages), "nav": [nav_item(tab) for tab in navigation]}
        config.write_text(json.dumps(settings, ensure_ascii=False), encoding="utf-8")
        done = subprocess.run([tools / "venv/bin/mkdocs", "build", "--config-file", config, "--site-dir", output],
                              env=os.environ | {"NO_MKDOCS_2_WARNING": "1"}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    # With --quiet, MkDocs would not count its warnings and so would accept broken links.
    if done.returncode != 0:
        print(re.sub(r"^INFO.*\n(?: .*\n)*", "", done.stdout, flags=re.MULTILINE), end="")
    return done.returncode == 0


def main() -> int:
    tools, output = (Path(argument).resolve() for argument in sys.argv[1:])
    # MkDocs empties its output directory.
    if output.exists() and any(output.iterdir()) and not (output / "assets/site.css").exists():
        sys.exit(f"site: {output} is not empty and holds no earlier site; choose another directory")
    navigation = site_pages.navigation()
    listed = set(pages_of(navigation))
    findings = [f"{page.relative_to(ROOT)} is not in the navigation; link it from the README.md of its folder, of connectors/ or of docs/"
                for pattern in REQUIRED for page in sorted(ROOT.glob(pattern)) if page not in listed and not site_pages.is_for_contributors(page)]
    if not run_mkdocs(tools, navigation, output):
        findings.append("MkDocs failed; see its messages above")
    findings += [f"{page.relative_to(output)} loads from another host: {tag}"
                 for page in output.rglob("*.html") for tag in REMOTE.findall(page.read_text(encoding="utf-8"))]
    for finding in findings:
        print(f"site: {finding}")
    if not findings:
        print(f"site: built {len(listed)} pages; open {output / 'index.html'}")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
