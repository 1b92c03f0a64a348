// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <chrono>

namespace sluice::http_source {
namespace {

constexpr Length kName{.min = 0, .max = 1024};

void require(bool holds, const char* pointer, const char* text) {
  if (!holds) throw ConfigError(pointer, text);
}

bool has_parameter(const std::string& url, const std::string& name) {
  const std::string assignment = url_encode(name) + '=';
  return url.find('?' + assignment) != std::string::npos || url.find('&' + assignment) != std::string::npos;
}

}  // namespace

void PagingSettings::bind(Binding<PagingSettings>& b) {
  b.optional("type", &PagingSettings::type, Paging::kNone, "How a response names the next page.");
  b.optional("field", &PagingSettings::field, "", kName, "Path of the next page's URL or token in the response.");
  b.optional("parameter", &PagingSettings::parameter, "", kName, "Query parameter that takes the token.");
  b.optional("tail", &PagingSettings::tail, false, "Keep polling the last page instead of returning to the first.");
}

void CursorSettings::bind(Binding<CursorSettings>& b) {
  b.optional("field", &CursorSettings::field, "", kName, "Path of an ascending ID or timestamp in each record.");
  b.optional("parameter", &CursorSettings::parameter, "", kName, "Query parameter that takes the last record's value.");
  b.optional("initial", &CursorSettings::initial, "", kName, "Value for the first request. Empty leaves the parameter out.");
}

void Settings::bind(Binding<Settings>& b) {
  b.required<std::string>("url", &Settings::url, {.min = 1, .max = 8192}, "URL of the first page.");
  b.optional("poll_interval", &Settings::poll_interval, std::chrono::minutes(1), {Duration{10}, std::chrono::days(7)},
             "Delay after the last page.");
  b.optional("format", &Settings::format, BodyFormat::kJson, "One JSON document per response, or one record per line (NDJSON or text).");
  b.optional("records_field", &Settings::records_field, "", kName, "Path of the records in the response. Empty means the whole response.");
  b.optional("records_optional", &Settings::records_optional, false, "Treat a response without `records_field` as an empty page.");
  b.optional("key_field", &Settings::key_field, "", kName, "Path of the key in each record. A record without it gets no key.");
  b.optional("max_response_size", &Settings::max_response_size, 16 * kMiB, {kKiB, 256 * kMiB},
             "Maximum response body after decompression.");
  b.section("paging", &Settings::paging, "Pagination.");
  b.section("cursor", &Settings::cursor, "Incremental polling.");
  bind_login(b);
  b.alias("bearer_token", "token");
  bind_service(b);
}

void Settings::validate() const {
  validate_service();
  validate_login();
  const bool next_in_body = paging.type == Paging::kUrl || paging.type == Paging::kToken;
  require(next_in_body != paging.field.empty(), "/paging", "paging types url and token need paging.field, and no other type takes it");
  require((paging.type == Paging::kToken) != paging.parameter.empty(), "/paging",
          "paging type token needs paging.parameter, and no other type takes it");
  require(!paging.tail || (paging.type != Paging::kNone && cursor.field.empty()), "/paging/tail", "tail needs a paging type and no cursor");
  require(format == BodyFormat::kJson || (!next_in_body && records_field.empty()), "/format",
          "the lines format allows neither records_field nor paging.field");
  require(cursor.field.empty() == cursor.parameter.empty() && (cursor.initial.empty() || !cursor.field.empty()), "/cursor",
          "a cursor needs both field and parameter");
  require(cursor.parameter.empty() || cursor.parameter != paging.parameter, "/cursor/parameter",
          "cursor and paging need different parameters");
  require(!has_parameter(url, cursor.parameter) && !has_parameter(url, paging.parameter), "/url",
          "the URL already has the cursor or paging parameter; remove it, and put a start value in cursor.initial");
}

}  // namespace sluice::http_source
