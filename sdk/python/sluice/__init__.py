# SPDX-License-Identifier: Apache-2.0
"""Write Sluice sources and sinks in Python. The reference is docs/reference/python.md."""
import typing

from .blocks import BlockBatch, BlockResult, BlockRows
from .chunking import ChunkedSink
from .codes import Code, CodeKind
from .connector import Action, Sink, Source
from .context import Context, Counter, Gauge, LastingStatus
from .errors import AmbiguousError, CancelledError, ConfigError, ConnectorError, FatalError, RecordError, SluiceError, TransientError
from .exact_json import from_json, to_json
from .json_response import read_json, require_array, urlopen
from .links import next_link, page_url, resolve_link
from .numbered import fetch_numbered
from .pages import ChildRequest, Page, PageRequest, PageTokenExpired, PageTooLarge, PagingSettings
from .paging import PagedSource
from .queues import QueueSource
from .record_shape import Bytes, Changes, Objects, Rows
from .records import Assignment, Batch, Format, Partition, Record, SinkRecord
from .resources import CHECK_RESOURCES, ResourceReport
from .retries import RetryPolicy, check_connectivity, retry
from .settings import Secret, Settings, Size, setting
from .results import SourceWriter, WriteResult

if typing.TYPE_CHECKING:
    from .http_api import HttpApi, HttpApiSettings, HttpResponse, PagedApiSettings
else:
    def __getattr__(name: str) -> object:
        """Loads the HTTP client on first use, so that other plugins start faster."""
        if name not in ("HttpApi", "HttpApiSettings", "HttpResponse", "PagedApiSettings"):
            raise AttributeError(f"module 'sluice' has no attribute {name!r}")
        from . import http_api

        return getattr(http_api, name)

__version__ = "0.6.0"

__all__ = [
    "HttpApi", "HttpApiSettings", "HttpResponse", "read_json", "require_array", "urlopen",
    "Action", "AmbiguousError", "Assignment", "Batch", "CancelledError", "ChunkedSink", "Code", "CodeKind", "ConfigError", "ConnectorError", "Context", "Counter",
    "FatalError", "Format", "Gauge", "LastingStatus", "Page", "PagedSource", "Partition", "Record", "RecordError", "RetryPolicy", "Secret", "Settings",
    "Sink", "SinkRecord", "Size", "SluiceError", "Source", "SourceWriter", "TransientError", "WriteResult", "check_connectivity", "from_json", "retry",
    "setting", "to_json",
    "ChildRequest", "PageRequest", "PageTokenExpired", "QueueSource", "fetch_numbered", "next_link", "page_url", "resolve_link",
    "BlockBatch", "BlockResult", "BlockRows",
    "Bytes", "Changes", "Objects", "Rows", "PageTooLarge", "PagedApiSettings", "PagingSettings",
    "CHECK_RESOURCES", "ResourceReport",
]
