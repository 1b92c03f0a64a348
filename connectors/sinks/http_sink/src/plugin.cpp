// SPDX-License-Identifier: Apache-2.0
#include "http_sink.hpp"

constexpr sluice::Code kHttpSinkCodes[] = {
    {"http.failed", sluice::CodeKind::kRetry,
     "The body of a 2xx response reports a failure. It is retried, unless it matches `response.reject`."},
    {"http.bad_payload", sluice::CodeKind::kInvalidInput, "The payload cannot be sent in this mode. The message gives the reason."},
    {"http.item", sluice::CodeKind::kInvalidInput, "The back end rejected one record of a batch. The message gives its reason."},
    {"http.no_payload", sluice::CodeKind::kInvalidInput, "A record without payload cannot be sent in this mode."},
    {"http.probe", sluice::CodeKind::kRetry,
     "The connectivity check returned status 500. The sink sends records anyway, and its first write clears the condition."},
    {"http.unreadable_items", sluice::CodeKind::kRetry, "The per-item results in the response could not be parsed as configured."},
};

SLUICE_PLUGIN("http_sink", SLUICE_SDK_VERSION, sluice::http_sink::HttpSink);
SLUICE_CODES(kHttpSinkCodes);
