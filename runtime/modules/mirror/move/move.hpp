// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "runtime/modules/mirror/move/schema_carrier.hpp"

namespace sluice::app {

struct MoveOptions {
  bool with_schema = true;              // if false, only restores what the sink has suspended, and advances sequences
  std::vector<std::string> types = {};  // the rules of --type
  bool defer_foreign_keys = false;
  bool is_prepared = false;    // an earlier run has chosen the types, built the indexes and rehearsed the switch
  bool requires_dump = false;  // PostgreSQL databases fail instead of being translated if pg_dump cannot run
  bool is_probed = false;      // an earlier move has found that it can run
  bool is_new = false;         // the target has only what create_tables() and the sink have just created
  int jobs = 4;                // connections that build indexes and validate keys
};

// The order of a move's steps, for `sluice copy` and `sluice mirror cutover`. It knows nothing of the rows. A step can be repeated, and
// puts a failed statement into the report instead of failing.
class Move {
 public:
  enum class Switch : std::uint8_t {
    kWhole,     // for a target that nobody waits for
    kDowntime,  // leaves to validate() what reads rows but allows writes
    kRepeated,  // the same after an earlier switch
  };

  // `ends` outlives the move.
  [[nodiscard]] static Result<Move> open(const MoveEnds& ends, std::vector<MirroredTable> tables, const MoveOptions& options);

  [[nodiscard]] Result<void> create_tables();
  [[nodiscard]] Result<void> build_indexes();
  // What switch_over() would do. Changes nothing. `rehearses` also looks for what would fail, which can read all rows.
  [[nodiscard]] Result<MoveReport> plan(bool rehearses);
  // Afterwards the application can start.
  [[nodiscard]] Result<void> switch_over(Switch kind);
  [[nodiscard]] Result<void> validate();
  [[nodiscard]] Result<void> compare();

  [[nodiscard]] MoveReport& report() { return report_; }
  [[nodiscard]] bool is_dumped() const { return is_dumped_; }

 private:
  explicit Move(const MoveEnds& ends) : ends_(&ends) {}
  [[nodiscard]] Result<void> apply(MoveStep step);
  [[nodiscard]] Result<void> call_load_target(const char* step);

  const MoveEnds* ends_;
  std::unique_ptr<SchemaCarrier> schema_;  // null without `with_schema`
  bool is_dumped_ = false;
  bool is_new_ = false;
  bool has_restored_keys_ = true;  // false if the sink is known to have none to validate
  MoveReport report_;
};

}  // namespace sluice::app
