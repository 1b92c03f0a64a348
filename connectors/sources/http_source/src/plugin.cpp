// SPDX-License-Identifier: Apache-2.0
#include "http_source.hpp"

constexpr sluice::Code kHttpSourceCodes[] = {
    {"http.check_paging", sluice::CodeKind::kInvalidInput,
     "The responses do not fit the `paging` or `cursor` settings of http_source. With `link`, `url` and `token`, paging ends at a page "
     "that names no next page, or points back to an earlier one. A scroll API may repeat its token as long as it returns different "
     "records. With `page` and `offset`, it ends at an empty page or one of `paging.end_statuses`, but not at a short page, because a "
     "server may cap the page size. A total in `paging.field` must be exact, and `paging.tail` ignores it. After ten empty pages in a row "
     "that name a next page, the source slows to one request per `poll_interval`. A one-off job fails after 1000 such pages, or with "
     "`paging.tail` ends after 100. A 400, 404 or 410 for a later page counts as an expired link: the source returns to the first page, or "
     "with `paging.tail` retries. To get past a limit on the number of pages, set a `cursor` on an ascending integer or timestamp."},
    {"http.corrupt_state", sluice::CodeKind::kGiveUp, "The stored position of http_source cannot be read."},
    {"http.partial_line", sluice::CodeKind::kRetry, "The last line of the response is incomplete JSON. It is emitted once it is complete."},
};

SLUICE_PLUGIN("http_source", SLUICE_SDK_VERSION, sluice::http_source::HttpSource);
SLUICE_CODES(kHttpSourceCodes);
