// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/json_document.hpp>
#include <sluice/paging/page.hpp>

#include "cursor_range.hpp"
#include "settings.hpp"

namespace sluice::http_source {

// The records of one response.
//
// Each element of an array is a record, with its numbers exact. Any other JSON value is one record, except that null gives none. An element
// that is invalid JSON, or a line that is not a JSON object, is emitted unchanged. It has no key and does not move the cursor.
class Response {
 public:
  explicit Response(const Settings& settings) : settings_(settings) {}

  // Replaces the content. Throws ConnectorError if the response does not have the configured shape.
  void parse(const HttpResult& response);

  void clear();

  [[nodiscard]] std::size_t size() const { return items_.size(); }
  [[nodiscard]] ItemRun run_from(std::size_t first) const { return ItemRun::of(std::span(items_).subspan(first)); }
  [[nodiscard]] std::vector<Item> take_items() { return std::exchange(items_, {}); }
  // The next page's link or token as the server wrote it; empty on the last page. With numbered pages, the value of paging.field.
  [[nodiscard]] const std::string& next() const { return next_; }
  [[nodiscard]] const std::string& etag() const { return etag_; }
  // The last cursor value on the page, and the index at which the records with that value start.
  [[nodiscard]] const std::string& cursor() const { return cursors_.last(); }
  [[nodiscard]] std::size_t cursor_start() const { return cursor_start_; }
  [[nodiscard]] std::size_t previous_cursor_start() const { return previous_cursor_start_; }
  [[nodiscard]] const CursorRange& cursors() const { return cursors_; }
  [[nodiscard]] bool cursor_descends() const { return cursor_descends_; }
  // True if the body ends inside a JSON line. That line is not among the records.
  [[nodiscard]] bool ends_in_partial_line() const { return partial_line_; }
  // In this response or an earlier one.
  [[nodiscard]] bool saw_paging_field() const { return saw_paging_field_; }

 private:
  void parse_json(std::string_view body);
  // `final` means that the body is whole and will not grow.
  void parse_lines(std::string_view body, bool final);
  void read_document(JsonValue root);
  [[nodiscard]] bool read_damaged_document(std::string_view text);
  void add_value(JsonValue value);
  void add_text(std::string_view text);
  void add_item(JsonValue value, std::string payload, Format format);

  const Settings& settings_;
  JsonDocument document_;
  std::vector<Item> items_;
  std::string next_;
  std::string etag_;
  CursorRange cursors_;
  std::size_t cursor_start_ = 0;
  std::size_t previous_cursor_start_ = 0;
  bool cursor_descends_ = false;
  bool may_have_cursor_field_ = false;  // a record has the field, even as null, or is an object that cannot be parsed
  bool partial_line_ = false;
  bool saw_paging_field_ = false;
};

}  // namespace sluice::http_source
