# SPDX-License-Identifier: Apache-2.0
"""Reads the repository's Markdown: its links, the site's navigation, and each page in the dialect that MkDocs expects."""
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
INDEX = ROOT / "docs/README.md"
HOME = ROOT / "README.md"
# The site and the installed manual are for users. They name these pages by their paths, and do not contain them.
FOR_CONTRIBUTORS = [ROOT / name for name in ("CONTRIBUTING.md", "docs/ARCHITECTURE.md", "docs/adr", "docs/internals", "tests")]
MEDIA = {".gif", ".jpg", ".png", ".svg", ".webp"}
LANGUAGES = {".h": "c", ".hpp": "cpp", ".py": "python", ".txt": "text", "": "text"}

FENCE = re.compile(r"(^ *(`{3,})[^`\n]*\n.*?^ *\2 *$)", re.MULTILINE | re.DOTALL)
# Also matches inline code and comments, so that a link inside them is skipped.
LINK = re.compile(r"`[^`\n]*`|<!--.*?-->|(?<=\]\()(?P<path>[^):#\s]+)(?=[)#\s])", re.DOTALL)
WHOLE_LINK = re.compile(r"`[^`\n]*`|\[(?P<text>[^]\n]*)\]\((?P<path>[^):#\s]+)[^)\s]*\)")
CODE = re.compile(r"`[^`\n]*`")
# In a table row, GitHub needs a backslash before a bar even in inline code. Python-Markdown would show it.
TABLE_ROW = re.compile(r"^\|.*", re.MULTILINE)
BLOCK_AFTER_TEXT = re.compile(r"^((?![-*] |\d+\. |[ |>]).+\n)(?=[-*] |1\. |\|)", re.MULTILINE)


@dataclass(frozen=True)
class Shortcut:
    """A menu item for a page that belongs to another tab. MkDocs gives each page only one place."""

    page: Path


# A page, a shortcut, or a titled section.
Entry = Path | Shortcut | tuple[str, list["Entry"]]


def edit_prose(text: str, edit: Callable[[str], str]) -> str:
    """Applies `edit` to the text between code blocks."""
    parts = FENCE.split(text)
    del parts[2::3]
    return "".join(part if number % 2 else edit(part) for number, part in enumerate(parts))


def is_for_contributors(file: Path) -> bool:
    return any(file.is_relative_to(path) for path in FOR_CONTRIBUTORS)


def links(page: Path, text: str) -> list[Path]:
    """Returns the users' files that `text` links to, in order. MkDocs reports the other relative links."""
    targets = [(page.parent / link["path"]).resolve() for link in LINK.finditer(FENCE.sub("", text)) if link["path"]]
    return [target for target in targets if target.is_file() and target.is_relative_to(ROOT) and not is_for_contributors(target)]


def with_linked_files(pages: list[Path]) -> list[Path]:
    """Returns the pages and every users' file that links lead to from them, directly or through other pages."""
    pending, found = list(pages), set()
    while pending:
        file = pending.pop()
        if file not in found:
            found.add(file)
            pending += links(file, file.read_text(encoding="utf-8")) if file.suffix == ".md" else []
    return sorted(found)


def name_omitted_files(page: Path, prose: str) -> str:
    """Replaces each link to a contributors' page or to a directory with its text and its path in the source tree."""
    def to_path(link: re.Match[str]) -> str:
        target = (page.parent / (link["path"] or "")).resolve()
        is_omitted = link["path"] and (is_for_contributors(target) or target.is_dir())
        return f"{link['text']} (`{target.relative_to(ROOT)}` in the source tree)" if is_omitted else link[0]

    return WHOLE_LINK.sub(to_path, prose)


def is_source(file: Path) -> bool:
    return file.suffix not in {".md", *MEDIA}


def sections(index: Path) -> Iterator[tuple[str, list[Path]]]:
    """Yields each second-level heading with the pages that are linked below it. The introduction has an empty heading."""
    parts = ["", *re.split(r"^## (.*)", FENCE.sub("", index.read_text(encoding="utf-8")), flags=re.MULTILINE)]
    for heading, text in zip(parts[::2], parts[1::2]):
        yield heading, [target for target in links(index, text) if target.suffix == ".md"]


def navigation() -> list[Entry]:
    """Returns one tab for each heading of the manual's index. A linked README.md brings in the pages of its folder, in its own order."""
    tabs = [(heading, pages) for heading, pages in sections(INDEX) if heading and pages]
    placed = {HOME, INDEX}
    listed = {page for _, pages in tabs for page in pages}

    def take(pages: list[Path]) -> list[Path]:
        new = [page for page in dict.fromkeys(pages) if page not in placed]
        placed.update(new)
        return new

    def folder(index: Path) -> list[Entry]:
        entries: list[Entry] = [index]
        for heading, pages in sections(index):
            below = [page for page in dict.fromkeys(pages) if page.is_relative_to(index.parent)]
            new = take([page for page in below if page not in listed])
            own: list[Entry] = [page if page in new else Shortcut(page) for page in below if page in new or page in posts]
            entries += [(heading, own)] if heading and own else own
        return entries

    def tab(pages: list[Path]) -> list[Entry]:
        entries: list[Entry] = []
        for page in pages:
            if page.name != "README.md":
                entries.append(page)
            elif len(pages) == 1:
                entries += folder(page)
            else:
                entries.append((title(page), folder(page)))
        return entries

    # A post that the index recommends stays among the other posts. If a tab consists of such posts, the blog has shortcuts to them.
    posts = {page for page in listed if page.name != "README.md" and page.with_name("README.md") in listed}
    listed -= posts - {page for _, pages in tabs if posts.issuperset(pages) for page in pages}
    return [("Overview", [HOME]), ("Contents", [INDEX]), *((heading, tab(take([page for page in pages if page in listed]))) for heading, pages in tabs)]


def title(page: Path) -> str:
    heading = re.search(r"^# (.*)", page.read_text(encoding="utf-8"), re.MULTILINE)
    return heading[1].replace("`", "") if heading else page.stem


def for_mkdocs(page: Path) -> str:
    """Returns a Markdown page with its links to source files pointing at their listings."""
    def to_listing(link: re.Match[str]) -> str:
        target = page.parent / (link["path"] or "")
        return link[0] + ".md" if link["path"] and target.is_file() and is_source(target) else link[0]

    def convert(prose: str) -> str:
        prose = name_omitted_files(page, prose)
        prose = TABLE_ROW.sub(lambda row: CODE.sub(lambda code: code[0].replace("\\|", "|"), row[0]), prose)
        # Unlike GitHub, Python-Markdown needs a blank line before a list or table, and an attribute to read Markdown inside HTML.
        return BLOCK_AFTER_TEXT.sub(r"\1\n", LINK.sub(to_listing, prose)).replace("<details>", "<details markdown>")

    return edit_prose(page.read_text(encoding="utf-8"), convert)


def listing(source: Path) -> str:
    """Returns a page that shows a source file."""
    language = LANGUAGES.get(source.suffix, source.suffix[1:])
    return f"# `{source.relative_to(ROOT)}`\n\n``````{language}\n{source.read_text(encoding='utf-8').rstrip()}\n``````\n"
