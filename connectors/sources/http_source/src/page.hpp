// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/json_document.hpp>
#include <sluice/record.hpp>

#include "cursor_range.hpp"
#include "settings.hpp"

namespace sluice::http_source {

// The records of one response. It keeps its buffers for the next one.
class Page {
 public:
  explicit Page(const Settings& settings) : settings_(settings) {}

  // Replaces the content. Throws ConnectorError if the response does not have the configured shape.
  void parse(const HttpResult& response);

  void clear();

  [[nodiscard]] std::size_t size() const { return items_.size(); }
  // The views are valid until the next parse.
  [[nodiscard]] std::string_view payload(std::size_t i) const { return slice(items_[i].payload, items_[i].key); }
  [[nodiscard]] std::string_view key(std::size_t i) const { return slice(items_[i].key, items_[i].end); }
  [[nodiscard]] Format format(std::size_t i) const { return items_[i].format; }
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
  struct Item {
    std::size_t payload;  // offsets in bytes_
    std::size_t key;
    std::size_t end;
    Format format;
  };

  void parse_json(std::string_view body);
  // `final` means that the body is whole and will not grow.
  void parse_lines(std::string_view body, bool final);
  void read_document(JsonValue root);
  [[nodiscard]] bool read_damaged_document(std::string_view text);
  void add_value(JsonValue value);
  void add_text(std::string_view text);
  // Completes the item whose payload was just appended to bytes_.
  void add_item(JsonValue value, Format item_format);
  [[nodiscard]] std::string_view slice(std::size_t from, std::size_t to) const { return std::string_view(bytes_).substr(from, to - from); }

  const Settings& settings_;
  JsonDocument document_;
  std::string bytes_;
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
