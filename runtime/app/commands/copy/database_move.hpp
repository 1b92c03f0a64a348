// SPDX-License-Identifier: Apache-2.0
// The steps around the rows of a copy between databases. The module `mirror` implements them with the code of `sluice mirror cutover`.
#pragma once

#include <functional>
#include <stop_token>
#include <string>
#include <vector>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/console.hpp"

namespace sluice::app {

inline constexpr const char* kStopWritesHint = "Stop the application's writes, and run the command again.";
inline constexpr const char* kStartOverHint =
    "Find the writer. If nothing has written to the target yet, start over with --follow --fresh --replace.";

struct MoveRequest {
  // Runs a detached action of the source or the sink, without a daemon and without a time limit.
  using Act = std::function<Result<boost::json::value>(bool on_sink, const std::string& action, const boost::json::object& arguments)>;

  Act act = {};
  std::string sink = {};  // its key; the source's is "source"
  bool from_postgres = false;
  bool into_postgres = false;
  bool with_schema = false;
  std::vector<std::string> types = {};  // the rules of --type
  bool defer_foreign_keys = false;
  bool is_dumped = false;  // the result of an earlier check()
  bool is_new = false;     // this process has created every table
  int jobs = 1;
};

// The tables that a followed move copies only at its end.
struct DeferredRows {
  boost::json::array tables = {};
  // Gives the target the tables that are new or migrated at the source, without rows.
  std::function<Result<void>()> create = {};
  std::function<Result<void>()> copy = {};
  // Names those that were written at the source since copy() began, in any run. Empty if there are none.
  std::function<Result<std::string>()> find_written = {};
  // Undoes copy(). Never call it once the application may have started on the target.
  std::function<void()> discard = {};
};

struct MoveResult {
  boost::json::object json = {};     // members for the command's --json
  std::string text = {};             // what was not carried over
  boost::json::array problems = {};  // each with `text` and `hint`
  boost::json::value writes = {};    // from prepare(), for finish(): the target's write counters at the comparison
};

// Each call blocks. `tables` lists the source's, each with `schema` and `name`.
class DatabaseMove {
 public:
  virtual ~DatabaseMove() = default;

  // Fails if the schema cannot be carried, and changes nothing.
  // Returns whether pg_dump carries the schema.
  [[nodiscard]] virtual Result<bool> check() = 0;
  [[nodiscard]] virtual Result<MoveResult> create_tables(const boost::json::array& tables) = 0;
  [[nodiscard]] virtual Result<MoveResult> build_indexes() = 0;
  // Follows the rows of a one-off copy. Without `with_schema`, it only advances existing sequences.
  [[nodiscard]] virtual Result<MoveResult> complete(const boost::json::array& tables) = 0;
  // Counts the kinds of objects that these tables have besides columns and primary keys, such as "2 indexes".
  [[nodiscard]] virtual Result<std::vector<std::string>> list_left_out(const boost::json::array& tables) = 0;

  // These two use the running job. The first leaves it running, and the second stops its sink for good.
  [[nodiscard]] virtual Result<MoveResult> prepare(const Remote& job, const std::stop_token& stop, const DeferredRows& deferred) = 0;
  [[nodiscard]] virtual Result<MoveResult> finish(const Remote& job, const std::stop_token& stop, bool is_compared,
                                                  const boost::json::value& writes, const DeferredRows& deferred) = 0;
};

}  // namespace sluice::app
