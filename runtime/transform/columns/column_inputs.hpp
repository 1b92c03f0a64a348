// SPDX-License-Identifier: Apache-2.0
// What the columns that one step adds to a change event's row depend on. It follows from the step's settings.
#pragma once

#include <set>

#include "runtime/transform/chain.hpp"
#include "runtime/transform/options.hpp"

namespace sluice::transform {

// The words of some paths or of a program.
class Mentions {
 public:
  void add(std::string_view text);
  // True if each word of the name occurs.
  [[nodiscard]] bool has(std::string_view column) const;

 private:
  std::set<std::string, std::less<>> words_;
};

struct ColumnInputs {
  struct Assignment {
    Mentions target{};
    Mentions sources{};
  };

  // Empty if the step decides about every row. Otherwise it is an input of the step's columns. It follows from the settings that make the
  // step skip rows, so other edits of the chain keep it.
  std::string id{};
  bool adds_columns = false;
  bool is_program = false;
  bool is_constant = false;                     // it gives its columns fixed values
  bool keeps_missing = false;                   // a program's output does not tell that a column has no value
  bool tests_change = false;                    // `when` tests more than the row
  std::optional<std::string_view> separator{};  // of `flatten`
  Mentions read{};                              // for all of the step's columns
  std::vector<Assignment> assignments{};        // for single ones

  // `options` has read the valid `step`, and its first `condition_paths` watches are those of `when`.
  [[nodiscard]] static ColumnInputs of(Options& options, const Value& step, std::size_t index, std::size_t condition_paths,
                                       const ChainOptions& chain);
};

enum class PathSubject : std::uint8_t {
  kRow,
  kIdentity,  // the table or the key, which all events of a row share
  kChange,    // it can tell an insert from an update that gives the same row
};
[[nodiscard]] PathSubject subject_of(std::string_view path);

}  // namespace sluice::transform
