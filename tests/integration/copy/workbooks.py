# SPDX-License-Identifier: Apache-2.0
"""Writes ZIP archives and Excel workbooks for tests, from the XML of their cells."""
import io
import zipfile
from collections.abc import Iterable, Mapping, Sequence
from xml.sax.saxutils import escape, quoteattr

RELATIONS = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
# The styles of a cell, in the order of STYLES.
DATE, TIMESTAMP, TIME, DURATION, METRES = range(1, 6)
STYLES = """<styleSheet><numFmts><numFmt numFmtId="164" formatCode="[$-407]dd\\.mm\\.yyyy\\ hh:mm;@"/><numFmt numFmtId="165" formatCode="[Red]0.0 &quot;m&quot;"/></numFmts>
<cellStyleXfs><xf numFmtId="14"/></cellStyleXfs>
<cellXfs><xf/><xf numFmtId="14"/><xf numFmtId="164"/><xf numFmtId="21"/><xf numFmtId="46"/><xf numFmtId="165"/></cellXfs></styleSheet>"""


def archive(members: Mapping[str, str | bytes]) -> bytes:
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as file:
        for name, content in members.items():
            file.writestr(name, content)
    return out.getvalue()


def styled(number: float | str, style: int) -> str:
    return f'<c s="{style}"><v>{number}</v></c>'


def formula(text: str, result: float) -> str:
    return f"<c><f>{escape(text)}</f><v>{result}</v></c>"


def table(name: str, cells: str, columns: Iterable[str] = (), totals: int = 0, header: int = 1) -> str:
    """The part that declares an Excel table."""
    listed = "".join(f"<tableColumn name={quoteattr(column)}/>" for column in columns)
    return (f'<table displayName="{name}" ref="{cells}" headerRowCount="{header}" totalsRowCount="{totals}">'
            f"<tableColumns>{listed}</tableColumns></table>")


def cell(value: object) -> str:
    """A string that starts with <c is the XML of a cell."""
    if value is None:
        return "<c/>"
    if isinstance(value, str):
        return value if value.startswith("<c") else f'<c t="inlineStr"><is><t>{escape(value)}</t></is></c>'
    return f'<c t="b"><v>{value:d}</v></c>' if isinstance(value, bool) else f"<c><v>{value}</v></c>"


def rows_of(rows: Iterable[Iterable[object]]) -> str:
    return "".join(f"<row>{''.join(map(cell, row))}</row>" for row in rows)


def parts(sheets: Mapping[str, str], strings: str = "", properties: str = "", hidden: str = "",
          tables: Sequence[str] = ()) -> dict[str, str | bytes]:
    """`sheets` has the rows of each sheet, `strings` the items of the shared strings, and `tables` the tables of the first sheet."""
    def relations(*targets: tuple[str, str]) -> str:
        items = (f'<Relationship Id="r{n}" Type="{RELATIONS}/{kind}" Target="{target}"/>' for n, (kind, target) in enumerate(targets))
        return f"<Relationships>{''.join(items)}</Relationships>"

    names = "".join(f'<sheet name={quoteattr(name)} state="{"hidden" if name == hidden else "visible"}" r:id="r{n}"/>'
                    for n, name in enumerate(sheets))
    return {"_rels/.rels": relations(("officeDocument", "/xl/workbook.xml")),
            "xl/workbook.xml": f'<workbook xmlns:r="{RELATIONS}"><workbookPr {properties}/><sheets>{names}</sheets></workbook>',
            "xl/_rels/workbook.xml.rels": relations(*(("worksheet", f"worksheets/{n}.xml") for n in range(len(sheets))),
                                                    ("styles", "styles.xml"), ("sharedStrings", "../xl/Strings.xml")),
            "xl/styles.xml": STYLES,
            "xl/strings.xml": f"<sst>{strings}</sst>",
            **({"xl/worksheets/_rels/0.xml.rels": relations(*(("table", f"../tables/{n}.xml") for n in range(len(tables))))} if tables else {}),
            **{f"xl/tables/{n}.xml": part for n, part in enumerate(tables)},
            **{f"xl/worksheets/{n}.xml": f'<x:worksheet xmlns:x="urn:x"><x:sheetData>{rows}</x:sheetData></x:worksheet>'
               for n, rows in enumerate(sheets.values())}}


def workbook(**sheets: Iterable[Iterable[object]]) -> bytes:
    return archive(parts({name: rows_of(rows) for name, rows in sheets.items()}))
