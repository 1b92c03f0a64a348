// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <chrono>

#include <sluice/json_document.hpp>
#include <sluice/name_template.hpp>

namespace sluice::http_source {
namespace {

constexpr Length kName{.min = 0, .max = 1024};

void require(bool holds, const char* pointer, const char* text) {
  if (!holds) throw ConfigError(pointer, text);
}

void validate_json_body(const std::string& body) {
  JsonDocument document;
  try {
    require(body.empty() || document.parse(body).kind() == JsonKind::kObject, "/body", "parameters in the body need a JSON object");
  } catch (const RecordError& error) {
    throw ConfigError("/body", std::string("parameters in the body need a JSON object: ") + error.what());
  }
}

bool has_parameter(const std::string& url, const std::string& name) {
  const std::string assignment = url_encode(name) + '=';
  return url.find('?' + assignment) != std::string::npos || url.find('&' + assignment) != std::string::npos;
}

}  // namespace

void PagingSettings::bind(Binding<PagingSettings>& b) {
  b.optional("type", &PagingSettings::type, Paging::kNone, "How the source finds the next page.");
  b.optional("field", &PagingSettings::field, "", kName,
             "Path of the next page's URL or token in the response. With numbered pages, of the total or a has-more flag, if any.");
  b.optional("parameter", &PagingSettings::parameter, "", kName, "Parameter that takes the token, page number or offset.");
  b.optional("tail", &PagingSettings::tail, false, "Keep polling the last page instead of returning to the first.");
  b.optional("first", &PagingSettings::first, -1, {-1, 1}, "Number of the first page or record. Type page needs it; offsets start at 0.");
  b.optional("end_statuses", &PagingSettings::end_statuses, {404}, {.min = 0, .max = 16},
             "Statuses with which the API says that a page number or offset is past the end.");
}

void PagingSettings::validate() const {
  const bool next_in_body = type == Paging::kUrl || type == Paging::kToken;
  require(is_numbered() || next_in_body != field.empty(), "", "paging types url and token need paging.field; none and link do not take it");
  require((type == Paging::kToken || is_numbered()) != parameter.empty(), "",
          "paging types token, page and offset need paging.parameter, and no other type takes it");
  require(type != Paging::kPage || first >= 0, "/first", "set paging.first to the number of the API's first page, 0 or 1");
  require(is_numbered() || first < 0, "/first", "only paging types page and offset take paging.first");
  require(type != Paging::kPage || !tail, "/tail", "tail would miss records that are added to the last page; use a cursor or type offset");
}

void CursorSettings::bind(Binding<CursorSettings>& b) {
  b.optional("field", &CursorSettings::field, "", kName, "Path of an ascending ID or timestamp in each record.");
  b.optional("parameter", &CursorSettings::parameter, "", kName, "Parameter that takes the last record's value.");
  b.optional("initial", &CursorSettings::initial, "", kName, "Value for the first request. Empty leaves the parameter out.");
}

void Settings::bind(Binding<Settings>& b) {
  b.required<std::string>("url", &Settings::url, {.min = 1, .max = 8192}, "URL of the first page.");
  b.optional("method", &Settings::method, RequestMethod::kGet, "HTTP method. A POST must be safe to repeat, as a search is.");
  b.optional("body", &Settings::body, "", {.min = 0, .max = 65'536},
             "Body of a POST. It is sent as JSON unless `headers` has a Content-Type.");
  b.optional("parameters_in", &Settings::parameters_in, ParameterPlace::kQuery,
             "Where the paging and cursor parameters go. In the body, their names are dotted paths into a JSON object. A value that `body` "
             "already has there decides between string and number.");
  b.optional("poll_interval", &Settings::poll_interval, std::chrono::minutes(1), {Duration{10}, std::chrono::days(7)},
             "Delay after the last page.");
  b.optional("format", &Settings::format, BodyFormat::kJson, "One JSON document per response, or one record per line (NDJSON or text).");
  b.optional("records_field", &Settings::records_field, "", kName, "Path of the records in the response. Empty means the whole response.");
  b.optional("records_optional", &Settings::records_optional, false, "Treat a response without `records_field` as an empty page.");
  b.optional("key_field", &Settings::key_field, "", kName, "Path of the key in each record. A record without it gets no key.");
  b.optional<Size>("max_response_size", &Settings::max_response_size, 16 * kMiB, {kKiB, 256 * kMiB},
                   "Maximum response body after decompression.");
  b.optional("new_url_starts_over", &Settings::new_url_starts_over, true,
             "Discard the position after any edit of `url`, even of a key in it. Otherwise a cursor, token or offset survives the edit, "
             "whereas links and page numbers return to the first page.");
  b.section("paging", &Settings::paging, "Pagination.");
  b.section("cursor", &Settings::cursor, "Incremental polling.");
  bind_request_limit(b);
  bind_login(b);
  b.alias("bearer_token", "token");
  bind_service(b);
}

void Settings::validate() const {
  HttpApiSettings::validate();
  NameTemplate::refuse("/url", url);
  require(method == RequestMethod::kPost || (body.empty() && parameters_in == ParameterPlace::kQuery), "/method",
          "a request body needs method = \"POST\"");
  if (parameters_in == ParameterPlace::kBody) validate_json_body(body);
  require(!paging.tail || (paging.type != Paging::kNone && cursor.field.empty()), "/paging/tail", "tail needs a paging type and no cursor");
  require(format == BodyFormat::kJson || (paging.field.empty() && records_field.empty()), "/format",
          "the lines format allows neither records_field nor paging.field");
  require(cursor.field.empty() == cursor.parameter.empty() && (cursor.initial.empty() || !cursor.field.empty()), "/cursor",
          "a cursor needs both field and parameter");
  require(cursor.parameter.empty() || cursor.parameter != paging.parameter, "/cursor/parameter",
          "cursor and paging need different parameters");
  require(!has_parameter(url, cursor.parameter) && !has_parameter(url, paging.parameter), "/url",
          "the URL already has the cursor or paging parameter; remove it, and put a start value in cursor.initial");
}

}  // namespace sluice::http_source
