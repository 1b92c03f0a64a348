// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include <sluice/blocks/batch.hpp>

#include "change_model.hpp"

namespace sluice::mirror {

// Reads the given rows of a mixed block in order, as changes where it can and otherwise as records.
class MixedRows {
 public:
  // Whether every row is a commit marker, or an unsplit event of a tracked table.
  [[nodiscard]] static bool has_tracked_events(const blocks::Block& block);

  // `first` is the record of the first given row.
  MixedRows(const BlockRows& rows, const Record& first, const Context& context);

  // A record with only the constant headers of the row at this offset.
  [[nodiscard]] Record headers_at(std::uint64_t offset) const;

  // Moves to the next row, which must exist. The results below are valid until then.
  void next();
  // Null if the row must be decoded from record().
  [[nodiscard]] RowChange* change();
  // The record of a row that has a change(), without its key and payload.
  [[nodiscard]] Record bare_record() const { return Record(record_); }
  [[nodiscard]] Record record();

 private:
  struct Part {
    const blocks::Template* shape = nullptr;
    std::vector<blocks::Cursor> cursors;
    std::uint32_t next_row = 0;
    std::vector<std::string> header_values;
    std::vector<sluice_header> headers;
    sluice_record record{};
    bool is_probed = false;
    std::unique_ptr<ChangeModel> model;
  };

  const BlockRows& rows_;
  const Context& context_;
  std::vector<Part> parts_;
  std::uint32_t rows_read_ = 0;
  Part* part_ = nullptr;
  std::vector<blocks::Cell> cells_;
  sluice_record record_{};
  std::string key_;
  std::string payload_;
};

}  // namespace sluice::mirror
