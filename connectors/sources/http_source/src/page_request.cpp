// SPDX-License-Identifier: Apache-2.0
#include "page_request.hpp"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/paging/link.hpp>

namespace sluice::http_source {
namespace {

std::optional<std::uint64_t> parse_count(std::string_view text) {
  std::uint64_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(count) : std::nullopt;
}

std::uint64_t first_page_number(const PagingSettings& paging) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(paging.first, 0));
}

// Otherwise Position::page is a URL.
bool stores_parameter_value(const Settings& settings) {
  return settings.paging.is_numbered() || (settings.paging.type == Paging::kToken && settings.parameters_in == ParameterPlace::kBody);
}

bool is_json_number(std::string_view text) {
  JsonDocument document;
  try {
    return document.parse(text).kind() == JsonKind::kNumber;
  } catch (const RecordError&) {
    return false;
  }
}

// Writes `object` with the member at the dotted `path` set to `value`. A number or string that is there decides the type.
void write_with_member(JsonValue object, std::string_view path, std::string_view value, bool as_number, JsonWriter& json) {
  const std::size_t dot = object[path].exists() ? std::string_view::npos : path.find('.');
  const std::string_view name = path.substr(0, dot);
  json.begin_object();
  for (const JsonValue member : object.kind() == JsonKind::kObject ? object : JsonValue()) {
    if (member.key() != name) json.key(member.key()).value(member);
  }
  json.key(name);
  const JsonKind given = object[name].kind();
  if (dot != std::string_view::npos) {
    write_with_member(object[name], path.substr(dot + 1), value, as_number, json);
  } else if ((given == JsonKind::kNumber || (as_number && given != JsonKind::kString)) && is_json_number(value)) {
    json.raw(value);
  } else {
    json.string(value);
  }
  json.end_object();
}

void set_request_parameter(const Settings& settings, std::string_view name, std::string_view value, bool as_number, Request& request) {
  if (value.empty()) return;
  if (settings.parameters_in == ParameterPlace::kQuery) return append_query_parameter(request.url, name, value);
  JsonDocument document;
  const JsonValue body = document.parse(request.body);
  request.body.clear();
  JsonWriter json(request.body, JsonWriter::Text::kUnchecked);
  write_with_member(body, name, value, as_number, json);
}

std::string number_after(const PagingSettings& paging, const Position& position, const Response& page) {
  if (page.size() == 0 || page.next() == "false") return "";
  const std::uint64_t first = first_page_number(paging);
  const std::uint64_t next = parse_count(position.page).value_or(first) + (paging.type == Paging::kPage ? 1 : page.size());
  const std::optional<std::uint64_t> total = parse_count(page.next());
  // A total that the pages read so far exceed is wrong, and only an empty page shows the end.
  return total == next - first && !paging.tail ? "" : std::to_string(next);
}

std::uint64_t query_digest(const Settings& settings, const std::string& url) {
  std::uint64_t digest = 0;
  for (const std::string& text : {url, settings.cursor.field, settings.cursor.parameter}) digest = extend_digest(digest, text);
  if (!settings.body.empty()) digest = extend_digest(digest, settings.body);
  if (stores_parameter_value(settings))
    digest = extend_digest(digest + static_cast<std::uint64_t>(settings.paging.type), settings.paging.parameter);
  return digest;
}

// Returns the stored page as it is requested from the present URL, or nothing. A link holds the old address, and a page number depends on
// a page size in the URL.
std::optional<std::string> page_at_new_url(const Settings& settings, const Position& stored) {
  if (stored.page.empty() || (stores_parameter_value(settings) && settings.paging.type != Paging::kPage)) return stored.page;
  const std::string parameter = stored.page.substr(stored.page.find_last_of("?&") + 1);
  if (settings.paging.type != Paging::kToken || !parameter.starts_with(url_encode(settings.paging.parameter) + '=')) return std::nullopt;
  const std::string url = request_at(settings, {.cursor = stored.cursor}).url;
  return url + (url.find('?') == std::string::npos ? '?' : '&') + parameter;
}

}  // namespace

Position first_position(const Settings& settings) {
  return {.query = query_digest(settings, settings.url)};
}

std::string token_at(const Settings& settings, Position position) {
  position.emitted = position.digest = 0;
  if (!settings.new_url_starts_over) position.query_without_url = query_digest(settings, "");
  return position.encode(settings.url);
}

bool resume_position(const Settings& settings, Position stored, Position& position) {
  if (stored.query != position.query) {
    if (settings.new_url_starts_over || stored.query_without_url != query_digest(settings, "")) return false;
    position.cursor = stored.cursor;
    const std::optional<std::string> page = page_at_new_url(settings, stored);
    if (!page) return false;
    stored.page = *page;
  }
  stored.query = position.query;
  stored.query_without_url = 0;
  position = std::move(stored);
  return true;
}

Request request_at(const Settings& settings, const Position& position) {
  Request request{settings.url, settings.body.empty() && settings.parameters_in == ParameterPlace::kBody ? "{}" : settings.body};
  set_request_parameter(settings, settings.cursor.parameter, position.cursor.empty() ? settings.cursor.initial : position.cursor, false,
                        request);
  const PagingSettings& paging = settings.paging;
  if (stores_parameter_value(settings)) {
    const bool first_number = position.page.empty() && paging.is_numbered();
    set_request_parameter(settings, paging.parameter, first_number ? std::to_string(first_page_number(paging)) : position.page,
                          paging.is_numbered(), request);
  } else if (!position.page.empty()) {
    (void)resolve_link(settings.url, position.page);
    request.url = position.page;
  }
  return request;
}

std::string page_after(const Settings& settings, const Position& position, const Response& page) {
  if (settings.paging.is_numbered()) return number_after(settings.paging, position, page);
  if (page.next().empty() || stores_parameter_value(settings)) return page.next();
  if (settings.paging.type != Paging::kToken) return resolve_link(request_at(settings, position).url, page.next());
  std::string url = request_at(settings, {.cursor = position.cursor}).url;
  append_query_parameter(url, settings.paging.parameter, page.next());
  return url;
}

}  // namespace sluice::http_source
