// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <vector>

#include "runtime/modules/mirror/move/move_ends.hpp"
#include "runtime/modules/mirror/move/move_report.hpp"
#include "runtime/modules/mirror/move/type_rule.hpp"

namespace sluice::app {

// One stage of a move. Each skips what the target already has.
struct MoveStep {
  enum class Stage : std::uint8_t {
    kTables,    // before the rows
    kIndexes,   // while the mirror runs
    kSwitch,    // after the last row: everything that is still missing
    kValidate,  // the foreign keys that kSwitch has added without reading rows
    kCompare,   // names the differences that no earlier note explains
  };

  Stage stage;
  bool applies = true;
  bool rehearses = false;  // without `applies`, also looks for what would fail
  bool analyzes = false;
  bool defers_validation = false;
  bool repeats = false;         // the application may already be writing to the target
  bool begins_cutover = false;  // what an earlier cut-over has refreshed is stale
};

// Gives the target the source's schema.
class SchemaCarrier {
 public:
  virtual ~SchemaCarrier() = default;

  // After an error, the report has what was done before it.
  [[nodiscard]] virtual Result<void> run(const MoveStep& step, MoveReport& report) = 0;
};

struct Translation {
  std::vector<TypeRule> rules = {};
  bool defers_foreign_keys = false;
  bool is_decided = false;  // the sink converts only the columns that the rules name
  int jobs = 1;
};

// `ends` outlives the results.
[[nodiscard]] std::unique_ptr<SchemaCarrier> make_dumped_schema(const MoveEnds& ends, int jobs, bool is_new);
[[nodiscard]] std::unique_ptr<SchemaCarrier> make_translated_schema(const MoveEnds& ends, std::vector<MirroredTable> tables,
                                                                    Translation translation);

}  // namespace sluice::app
