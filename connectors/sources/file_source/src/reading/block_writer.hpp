// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include <sluice/blocks/builder.hpp>
#include <sluice/source.hpp>

#include "connectors/lib/readers/reader.hpp"

namespace sluice::file_source {

// Appends the lines and table rows at the start of a poll as row blocks. After the first unusual record, the rest of the poll is records.
//
// A file's position passes a row before the host has seen its block. The blocks therefore stay within the limits at which a host takes
// them whole. If it does not, the caller must move the file back. All splits share one writer, because its buffers are large.
class BlockWriter {
 public:
  enum class Added : std::uint8_t { kYes, kPollIsFull, kNeedsRecord };

  void begin_poll(const PollRequest& request, SourceWriter& writer);
  // `common` has the key, headers and timestamp of the file's records.
  void begin_file(const SourceRecord& common, Route route);
  // Requires is_active().
  [[nodiscard]] Added add(const readers::Record& record);
  // Appends the open block. Returns false if the host has not taken all rows of this poll.
  [[nodiscard]] bool flush();
  // The rest of the poll is records. No block may be open.
  void deactivate() { is_active_ = false; }

  [[nodiscard]] bool is_active() const { return is_active_; }
  [[nodiscard]] bool has_added_rows() const { return poll_.rows > 0; }

 private:
  struct Totals {
    std::uint32_t rows = 0;
    std::uint64_t stored_bytes = 0;    // an upper bound
    std::uint64_t repeated_bytes = 0;  // that the templates add to the expanded rows
    bool has_refused_rows = false;
  };

  void begin_block(const readers::Record& record);
  [[nodiscard]] Added switch_to_records();

  SourceWriter* writer_ = nullptr;
  PollRequest request_{};
  Totals poll_;
  bool is_active_ = false;
  Route route_;
  blocks::Template file_shape_;
  std::string table_schema_;
  bool has_cells_ = false;  // else each row is one line
  std::size_t template_bytes_ = 0;
  blocks::Builder builder_;
  std::string encoded_;
};

}  // namespace sluice::file_source
