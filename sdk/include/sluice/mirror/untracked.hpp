// SPDX-License-Identifier: Apache-2.0
// The rules for change events without a table header, such as Debezium's.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <sluice/change/failover.hpp>
#include <sluice/mirror/derived_fields.hpp>
#include <sluice/mirror/row_change.hpp>
#include <sluice/sink.hpp>

namespace sluice::mirror {

// A snapshot may meet existing rows.
[[nodiscard]] inline bool is_new_untracked_row(const RowChange& change) {
  return change.expect_new && !change.changes_key && !change.is_snapshot_row;
}

// Each result is valid until the next call of its function. One thread at a time.
class UntrackedEvents {
 public:
  // Returns batch[index] and advances `index`. Debezium sends a key change as a delete and an insert, which may lack unchanged TOAST
  // values. Such neighbours are returned as one update, because the delete would lose those values.
  [[nodiscard]] Record take(const Batch& batch, std::uint32_t& index, std::uint32_t end);

  // Returns null if the record needs no change. `decode` takes an AppliedChanges, and works like ChangeDecoder::decode.
  // `report_loss` gets the change if a failover has discarded applied commits, even if the change itself is a repeat.
  template <typename Decode, typename ReportLoss>
  [[nodiscard]] RowChange* read(const Record& record, AppliedChanges& applied, const Decode& decode, const ReportLoss& report_loss) {
    const cdc::TableInfo* const info = infos_.read(record);
    if (cdc::is_covered(record, info)) return nullptr;
    if (info != nullptr && !record.is_redriven() && cdc::follow_failover(record, *info, applied)) {
      AppliedChanges unfiltered;
      if (const RowChange* const change = with_source(decode(unfiltered), info)) report_loss(*change);
    }
    return with_source(decode(applied), info);
  }

  // Identifies the columns of the event's table, as a basis, a colon and a checksum. Empty if the event does not show them.
  // Targets store the result, so it must not change.
  [[nodiscard]] std::string_view signature(const Record& record, const RowChange& change);

 private:
  [[nodiscard]] static RowChange* with_source(RowChange* change, const cdc::TableInfo* info);

  cdc::TableInfoReader infos_;
  sluice_record joined_{};
  std::vector<sluice_header> joined_headers_;
  std::string columns_;  // from which signature_ was computed
  std::string signature_;
  std::string names_;
  DerivedFields derived_;
};

}  // namespace sluice::mirror
