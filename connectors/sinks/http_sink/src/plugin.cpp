// SPDX-License-Identifier: Apache-2.0
#include "http_sink.hpp"

constexpr sluice::Code kHttpSinkCodes[] = {
    {"http.failed", sluice::CodeKind::kRetry,
     "The body of a 2xx response reports a failure. It is retried, unless it matches `response.reject`."},
    {"http.bad_payload", sluice::CodeKind::kInvalidInput,
     "The payload cannot be sent in this mode. The message gives the reason. Without `record_envelope`, a batch cannot carry a payload "
     "that is not UTF-8, or JSON that is nested more than 256 levels deep. The format `text` cannot carry a payload of several lines."},
    {"http.item", sluice::CodeKind::kInvalidInput,
     "The back end rejected one record of a batch. The message gives its reason. The results in `items.list` are in request order, and "
     "each counts like a response. One that has an error and no failing status dead-letters its record. A retry also resends the records "
     "after the failed one, unless you raise `max_in_flight`."},
    {"http.no_payload", sluice::CodeKind::kInvalidInput, "A record without payload cannot be sent in this mode."},
    {"http.probe", sluice::CodeKind::kRetry,
     "The connectivity check returned 403, 404 or 500, which may only mean that the endpoint has no HEAD route. The sink sends records "
     "anyway, and its first write clears the condition."},
    {"http.unreadable_items", sluice::CodeKind::kRetry, "The per-item results in the response could not be parsed as configured."},
};

SLUICE_PLUGIN("http_sink", SLUICE_SDK_VERSION, sluice::http_sink::HttpSink);
SLUICE_CODES(kHttpSinkCodes);
