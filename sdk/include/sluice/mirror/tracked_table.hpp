// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/type.hpp>
#include <sluice/change/type_details.hpp>
#include <sluice/json_document.hpp>

namespace sluice::mirror {

// Values of TrackedTable::incomplete that a reload under way does not cure.
inline constexpr const char* kLostInFailover = "it has changes that the source lost in a failover";
inline constexpr const char* kMissedBulkChange = "the sink could not find the rows of a cascade or migration";

struct TargetName {
  std::string schema = {};  // empty if the database has none
  std::string table = {};

  [[nodiscard]] std::string label() const { return schema.empty() ? table : schema + '.' + table; }
  friend auto operator<=>(const TargetName&, const TargetName&) = default;
};

// A source column, and the target column that holds its values.
struct TrackedColumn {
  std::int64_t id = 0;  // stays the same when the source renames the column
  std::string name = {};
  std::string type = {};  // ColumnDescription::native_type
  std::string modifier = {};
  bool key = false;
  std::int64_t number = 0;     // identifies the target column; 0 if there is none
  std::string alias = {};      // the target column's name, if the target's owner has renamed it
  std::string base_type = {};  // of a domain
  std::string base_modifier = {};
  bool generated = false;  // the source computes it
  bool not_null = false;   // as in TableColumn
  int key_position = 0;
  cdc::TypeDetails details = {};
  bool is_derived = false;  // the source does not describe it; see TrackedTable::derived

  [[nodiscard]] const std::string& target_name() const { return alias.empty() ? name : alias; }

  [[nodiscard]] Type exact_type() const;
  [[nodiscard]] Type closest_type() const;
  [[nodiscard]] bool same_source(const TrackedColumn& other) const {
    return id == other.id && name == other.name && type == other.type && modifier == other.modifier && key == other.key &&
           generated == other.generated && details == other.details;
  }
};

// Decodes the header with a table's columns. Their ids are their positions, from 1. Throws RecordError.
[[nodiscard]] std::vector<TrackedColumn> track_columns(std::string_view source_columns);
// A JSON array.
[[nodiscard]] std::string encode_columns(const std::vector<TrackedColumn>& columns);
[[nodiscard]] std::vector<TrackedColumn> decode_columns(JsonValue array);

// The columns that transforms have made, each with its inputs as in the header sluice.derived.
using DerivedInputs = std::map<std::string, std::vector<std::string>, std::less<>>;
[[nodiscard]] DerivedInputs decode_derived_inputs(JsonValue object);

// The source's cdc::Expression for a generated column, and the target's expression that is taken to give the same values.
struct ComputedColumn {
  std::string scope = {};  // the source table in which the digest is valid; empty for all
  std::int64_t digest = 0;
  std::uint32_t serial = 0;
  std::string target_version = {};  // see Target::expression_version
};

// What the sink knows about one mirrored table. It is stored in the target, and changes in the same transaction as the rows.
struct TrackedTable {
  TargetName target = {};
  std::string job = {};  // see job_of; empty in a row that release 0.2.0 wrote

  // The source table. `id` is empty until the first event.
  std::string connector = {};
  std::string origin = {};
  std::string id = {};
  std::string source = {};  // schema.table
  std::string topic = {};   // stream/topic
  std::string generation = {};
  std::string publication = {};
  std::int64_t version = 0;
  std::vector<TrackedColumn> columns = {};
  std::set<std::string> unsent = {};  // the generated columns that its events have lacked so far

  // The target table, as of the last comparison with `columns`. See TargetState.
  std::string identity = {};
  std::string revision = {};
  std::vector<std::int64_t> orphans = {};  // the numbers of target columns whose source column was dropped

  bool retired = false;           // the source table has another name now, or is no longer captured
  bool refused = false;           // another source table owns the target
  bool merges = false;            // the sink has turned `apply_truncates` off since it wrote this row
  bool reloading = false;         // snapshot rows go to a staging table
  bool loading = false;           // snapshot rows go to the target table, and an end marker follows them
  bool frozen = false;            // the target table takes no changes until the reload ends
  std::string incomplete = {};    // why the table differs from its source until a new snapshot
  std::string uncomputed = {};    // the source's generated columns that the target lacks, separated by commas
  std::string held = {};          // the error for which its events wait in the queue
  std::string hint = {};          // the cure for `held`
  std::int64_t queued_bytes = 0;  // since it was held; -1 once its queue has been discarded
  std::int64_t recurrences = 0;   // the losses since it became incomplete
  bool may_defer_key = false;     // the sink created the table for the running snapshot, and has written only its rows
  bool key_deferred = false;      // the sink must still call Target::restore_key

  std::map<std::string, ComputedColumn> computed = {};  // by name, because a migration may drop a column and add it again

  bool has_foreign_rows = false;  // with `refused`: the target has no owner, but rows that a snapshot would erase
  bool is_unchecked = false;      // it was held before the sink could look for such rows
  bool began_with_rows = false;   // it began without a snapshot, in a target that had such rows

  DerivedInputs derived = {};  // the fields that its rows have had beside `columns`, such as those of a transform
  // The rows that the sink has surely left in the target, and so the most that it may drop with the table. It is -1 if they are unknown.
  std::int64_t rows_max = -1;
  std::int64_t staged_rows_max = -1;  // the same for the staging table
  std::int64_t counted_commits = 0;   // since the last snapshot
  std::string left_over = {};         // with `retired`: why the target stays, although the source has renamed the table over another

  // Sets `incomplete`. The same reason counts as a new loss, because the operator may have just acknowledged the earlier one.
  void note_loss(std::string_view reason);
  [[nodiscard]] bool needs_another_reload() const { return incomplete == kLostInFailover || incomplete == kMissedBulkChange; }
  [[nodiscard]] bool is_foreign_to(std::string_view own_job) const { return !job.empty() && job != own_job; }
  [[nodiscard]] std::string encode() const;
  // Throws RecordError.
  [[nodiscard]] static TrackedTable decode(std::string_view text);
};

}  // namespace sluice::mirror
