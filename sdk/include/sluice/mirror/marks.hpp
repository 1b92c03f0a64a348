// SPDX-License-Identifier: Apache-2.0
// The warnings that a mirror keeps in its target.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <sluice/context.hpp>
#include <sluice/json_document.hpp>

namespace sluice::mirror {

inline constexpr const char* kIncompleteCode = "mirror.incomplete";
inline constexpr const char* kDroppedCode = "mirror.dropped";
inline constexpr const char* kColumnsChangedCode = "mirror.columns_changed";

// A job's named texts in its target. They change in the same transaction as the rows.
class Notes {
 public:
  using Entries = std::map<std::string, std::string>;

  virtual ~Notes() = default;

  [[nodiscard]] virtual Entries list(const std::string& key_prefix) const = 0;
  // No value deletes the entry.
  virtual void set(const std::string& key, std::optional<std::string> value) = 0;
  // For a target without transactions: the change outlasts a rollback.
  virtual void set_committed(const std::string& key, const std::optional<std::string>& value) { set(key, value); }
};

// Parses a value that the engine has stored under `key`. Throws FatalError.
[[nodiscard]] JsonValue parse_stored(JsonDocument& document, const std::string& key, std::string_view text);

// A source table and its copy.
struct Copy {
  std::string source = {};     // schema.table
  std::string target = {};     // empty if unknown
  std::string connector = {};  // the source's key; empty if unknown
};

// The record that a copy differs from its source. Marks are kept in the target, so they outlast an older backup of the daemon.
struct Mark {
  Copy copy = {};
  std::string code = {};
  std::string text = {};
  std::int64_t found_us = 0;  // 0 means now
  std::string hint = {};      // replaces the usual one of the code
  bool is_uncertain = false;  // the copy may be complete, so the condition is only a warning
};

// Shows each mark as a lasting condition, until a snapshot or an acknowledgement ends it.
class Marks {
 public:
  Marks(Notes& state, const Context& context, bool apply_truncates) : state_(state), context_(context), apply_truncates_(apply_truncates) {}

  [[nodiscard]] static Mark incomplete(Copy copy, std::string_view reason);
  [[nodiscard]] static Mark columns_changed(Copy copy);
  // For TrackedTable::left_over.
  [[nodiscard]] static Mark left_over(Copy copy, std::string_view reason);
  // An open mark keeps its text, because later problems often follow from the first. `at_once` makes it outlast a rollback.
  void add(Mark mark, bool at_once = false);
  // Adds a mark if two results of UntrackedEvents::signature show a migration.
  void compare_columns(const Copy& copy, std::string_view earlier, std::string_view now);
  // The copy has been emptied or replaced.
  void clear(const Copy& copy, bool at_once = false);
  // Removes the marks that an operator has acknowledged.
  void drop_acknowledged();
  void drop_acknowledged(const Mark& mark);
  [[nodiscard]] std::vector<Mark> acknowledged() const;
  [[nodiscard]] std::optional<Condition> find_incomplete(const Copy& copy) const;
  // Also true for an acknowledged mark that has not been dropped yet.
  [[nodiscard]] bool has_incomplete(const Copy& copy) const;
  [[nodiscard]] Condition condition_of(const Mark& mark) const;

  // Ends the conditions of the cleared marks. A crash before the commit raises them again.
  void before_commit();
  void rollback() { cleared_.clear(); }
  // Raises the conditions of the marks, if any are new. Call it after a commit.
  void raise();
  void raise_all_later() { has_new_ = true; }
  // Whether marks have come or gone since the last call.
  [[nodiscard]] bool take_changed();

 private:
  using Subjects = std::set<std::pair<std::string, std::string>>;  // each after its code

  [[nodiscard]] std::vector<std::pair<std::string, Mark>> list(const std::string& prefix) const;
  [[nodiscard]] bool is_acknowledged(const Mark& mark) const;

  Notes& state_;
  const Context& context_;
  const bool apply_truncates_;
  Subjects cleared_;
  Subjects unconfirmed_;                             // raised or resolved since the marks were last read
  std::map<std::string, std::int64_t> unraised_us_;  // by key: the times of the marks that the operator cannot have seen
  bool has_new_ = false;
  std::optional<Notes::Entries> last_taken_;
};

}  // namespace sluice::mirror
