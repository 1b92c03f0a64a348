// SPDX-License-Identifier: Apache-2.0
#include "item_report.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <sluice/json_pointer.hpp>

namespace sluice::http_sink {
namespace {

constexpr std::size_t kErrorBytes = 300;
constexpr std::size_t kFailureBytes = 800;

// Null if there is nothing.
const boost::json::value* find_at(const boost::json::value& from, const std::string& path) {
  const std::string pointer = path.empty() || path.starts_with('/') ? path : dotted_pointer("", path);
  boost::json::error_code error;
  return from.find_pointer({pointer.data(), pointer.size()}, error);
}

bool says_failed(const boost::json::value* error) {
  return error != nullptr && !error->is_null() && !(error->is_bool() && !error->get_bool());
}

std::string error_text(const boost::json::value& error) {
  std::string text = error.is_string() ? std::string(error.get_string().data(), error.get_string().size()) : boost::json::serialize(error);
  if (text.size() > kErrorBytes) text.resize(kErrorBytes);
  return text;
}

Item read_item(const ItemsConfig& config, const boost::json::value& value, std::size_t index) {
  Item item;
  const boost::json::value* status = config.status.empty() ? nullptr : find_at(value, config.status);
  const boost::json::value* error = config.error.empty() ? nullptr : find_at(value, config.error);
  if (status != nullptr) {
    boost::json::error_code bad_number;
    item.status = status->is_number() ? status->to_number<int>(bad_number) : 0;
    if (bad_number || item.status < 100 || item.status > 599) {
      throw UnreadableReport(fmt::format("item {}: {} is not an HTTP status", index, boost::json::serialize(*status)));
    }
  } else if (!config.status.empty() && config.error.empty()) {
    throw UnreadableReport(fmt::format("item {} has no status at {}", index, config.status));
  }
  item.failed = says_failed(error) || (item.status != 0 && (item.status < 200 || item.status > 299));
  if (item.failed) item.error = error_text(error != nullptr ? *error : value);
  return item;
}

boost::json::array read_result_list(const ItemsConfig& config, std::string_view body) {
  boost::json::error_code error;
  const boost::json::value root = boost::json::parse({body.data(), body.size()}, error);
  if (error) throw UnreadableReport("the response is not JSON");
  const boost::json::value* list = find_at(root, config.list);
  if (list == nullptr || !list->is_array()) throw UnreadableReport(fmt::format("the response has no array at \"{}\"", config.list));
  return list->get_array();
}

std::string_view trim_line(std::string_view line) {
  constexpr std::string_view kSpace = " \t\r\n";
  line.remove_prefix(std::min(line.find_first_not_of(kSpace), line.size()));
  return line.substr(0, line.find_last_not_of(kSpace) + 1);
}

}  // namespace

std::optional<Outcome> reported_failure(const ResponseConfig& config, const HttpResult& response) {
  boost::json::error_code not_json;
  boost::json::parse_options options;
  options.max_depth = 512;  // the response may quote a record
  const boost::json::value root = boost::json::parse({response.body.data(), response.body.size()}, not_json, {}, options);
  const boost::json::value* field = find_at(root, config.field);
  if (field != nullptr && std::ranges::count(config.success, error_text(*field)) > 0) return std::nullopt;
  const std::string text = fmt::format("the server responded {}, but {} is {}: {}", response.status, config.field,
                                       field != nullptr ? error_text(*field) : "missing", response.body.substr(0, kFailureBytes));
  const auto is_in_body = [&](const std::string& part) { return response.body.find(part) != std::string::npos; };
  if (field != nullptr && std::ranges::any_of(config.reject, is_in_body)) return RecordError("http.failed", text).outcome();
  const char* hint =
      field != nullptr ? "if a record is at fault, add a part of this message to `response.reject`" : "check `response.field`";
  return ConnectorError("http.failed", text, {.hint = hint}).outcome();
}

bool is_json_pointer(std::string_view text) {
  if (!text.empty() && text.front() != '/') return false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '~' && (i + 1 == text.size() || (text[i + 1] != '0' && text[i + 1] != '1'))) return false;
  }
  return true;
}

std::vector<Item> read_items(const ItemsConfig& config, std::string_view body, std::size_t records) {
  const boost::json::array values = read_result_list(config, body);
  if (values.size() != records) throw UnreadableReport(fmt::format("the response has {} items for {} records", values.size(), records));
  std::vector<Item> items;
  items.reserve(records);
  for (std::size_t i = 0; i < records; ++i) items.push_back(read_item(config, values[i], i));
  return items;
}

std::vector<Item> read_failed_items(const ItemsConfig& config, std::string_view body, std::span<const std::string> lines) {
  const boost::json::array values = read_result_list(config, body);
  std::multimap<std::string_view, std::size_t> unlisted;
  for (std::size_t i = 0; i < lines.size() && !values.empty(); ++i) unlisted.emplace(trim_line(lines[i]), i);
  std::vector<Item> items(lines.size());
  for (std::size_t i = 0; i < values.size(); ++i) {
    const boost::json::value* const line = find_at(values[i], config.record);
    const auto found = line != nullptr && line->is_string() ? unlisted.find(trim_line(line->get_string())) : unlisted.end();
    if (found == unlisted.end()) throw UnreadableReport(fmt::format("item {} has no line of the request at {}", i, config.record));
    Item& item = items[found->second] = read_item(config, values[i], i);
    if (!std::exchange(item.failed, true)) item.error = error_text(values[i]);
    unlisted.erase(found);
  }
  return items;
}

}  // namespace sluice::http_sink
