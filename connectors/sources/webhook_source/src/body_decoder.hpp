// SPDX-License-Identifier: Apache-2.0
// Turns a request body into payloads: decompression, conversion to UTF-8 and line splitting.
//
// Text loses its byte order mark. encoding = "auto" detects UTF-16 and UTF-32. For another body that is not UTF-8, it follows a charset of
// ISO-8859-n, Windows-125n, Shift_JIS, EUC-JP, EUC-KR, GBK, GB18030 or Big5. Except in mode ndjson, it converts only JSON and text/* other
// than text/xml, and stores other bodies byte for byte.
//
// A record's format is json for valid JSON in the modes auto and ndjson, or with a JSON content type. Otherwise it is text for UTF-8, and
// raw for other bytes. In mode ndjson, lines end with LF or CRLF, and NUL bytes before a line are dropped.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "connectors/lib/http_server/http_listener.hpp"
#include "webhook_config.hpp"

namespace sluice::webhook_source {

using http_server::HttpAnswer;
using http_server::HttpPost;

struct DecodedBody {
  std::vector<std::string> payloads{};
  bool declared_json = false;
};

// Returns the payloads, or the response that rejects the whole request.
[[nodiscard]] std::variant<DecodedBody, HttpAnswer> decode_body(const WebhookConfig& config, const HttpPost& post);

}  // namespace sluice::webhook_source
