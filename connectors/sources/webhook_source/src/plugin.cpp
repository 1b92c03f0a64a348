// SPDX-License-Identifier: Apache-2.0
#include "webhook_source.hpp"

constexpr sluice::Code kWebhookSourceCodes[] = {
    {"webhook.listen", sluice::CodeKind::kRetry,
     "webhook_source cannot listen on `address`: the port is in use, or the address does not belong to this host."},
    {"webhook.rejected", sluice::CodeKind::kInvalidInput,
     "webhook_source rejected a request. The message gives the reason; check the sender's configuration. 400 means malformed HTTP, a "
     "missing or repeated Host, or corrupt gzip; 403 a missing or wrong secret or signature; 404 and 405 a wrong path or method; 411 "
     "neither Content-Length nor chunked encoding; 413 a request above `max_body`, `max_decompressed_body`, `queue_records` or "
     "`queue_bytes`; 415 an unsupported Content-Encoding or charset, or compressed text without Content-Encoding; 431 headers above 64 "
     "KiB; and 501 another coding before chunked. A signature is the HMAC of the body as sent, in hex or Base64, with an optional prefix "
     "such as sha256=. A HEAD request checks the address, path and `secret` without storing anything. The counter taken_total counts "
     "responses with status 200, and turned_away_total all others."},
    {"webhook.tls", sluice::CodeKind::kInvalidInput,
     "webhook_source cannot load its TLS certificate or key. Check that the files are readable PEM and belong together. `sluice reload` "
     "loads a renewed certificate. Senders need TLS 1.2 or later."},
};

SLUICE_PLUGIN("webhook_source", SLUICE_SDK_VERSION, sluice::webhook_source::WebhookSource);
SLUICE_CODES(kWebhookSourceCodes);
