// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <span>

#include "server/catalog.hpp"
#include "tables/layout.hpp"

namespace sluice::mysql_cdc {

// Builds the SELECT statements of a snapshot, and converts their results to the text that decode_row gives.
class TableQuery {
 public:
  TableQuery(const Connection& sql, const Definition& table, const Layout& layout) : sql_(sql), table_(table), layout_(layout) {}

  [[nodiscard]] std::string all_rows() const;
  // These three need Definition::key_index. An empty key is the start of the table.
  [[nodiscard]] std::string rows_after(const Key& key, std::size_t count) const;
  // Up to `chunks` statements for consecutive rows. The last is rows_after with `last_count`, and each other one has at most `count` rows.
  // Only an ascending integer key gets several, because the others do not tell where a chunk ends before it is read.
  [[nodiscard]] mysql::Statements chunks_after(Key key, std::size_t chunks, std::size_t count, std::size_t last_count) const;
  [[nodiscard]] std::string rows_with(std::span<const Key> keys) const;

  void convert(Connection::Values values, Row& row) const;

 private:
  [[nodiscard]] std::string comparison(const Key& key, std::size_t part, char relation) const;

  const Connection& sql_;
  const Definition& table_;
  const Layout& layout_;
};

// Converts a key value from the spelling of an event or of `sluice mirror verify` to that of a Row. Nothing if it is not valid.
[[nodiscard]] std::optional<std::string> key_text(const Column& column, std::string text);

// Converts a value from the server's text to that of an event.
void append_selected_value(const Column& column, std::string_view text, std::string& out);

}  // namespace sluice::mysql_cdc
