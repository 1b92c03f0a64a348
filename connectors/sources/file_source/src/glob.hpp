// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::file_source {

// A path pattern, matched one component at a time. `*`, `?` and `[...]` match within a component; `**` matches any number of directories.
class Glob {
 public:
  // Indexes of the components that may match the next name. Empty if nothing can match any more.
  using States = std::set<std::size_t>;

  // Returns one Glob for each combination of `{a,b}` alternatives. Throws std::invalid_argument beyond 4096 bytes or 256 combinations.
  // Unless `match_hidden` is set, wildcards skip names that start with a dot.
  [[nodiscard]] static std::vector<Glob> parse(const std::string& pattern, bool match_hidden = false);
  [[nodiscard]] static std::string escape(std::string_view literal);

  // The root directory is "".
  [[nodiscard]] States after(std::string_view path) const;
  // `**` matches `name` only if `descend` is set.
  [[nodiscard]] States step(const States& states, const std::string& name, bool descend) const;
  [[nodiscard]] bool is_match(const States& states) const { return states.contains(components_.size()); }
  [[nodiscard]] bool expects_file(const States& states) const { return states.contains(components_.size() - 1); }
  [[nodiscard]] bool expects_more(const States& states) const { return !states.empty() && *states.begin() < components_.size(); }
  // Sets `name` and returns true if only that name can match next, so that the directory need not be listed.
  [[nodiscard]] bool expects_literal(const States& states, std::string& name) const;
  [[nodiscard]] const std::vector<std::string>& components() const { return components_; }
  [[nodiscard]] const std::string& file_pattern() const { return components_.back(); }

 private:
  Glob(std::string_view pattern, bool match_hidden);
  void enter(States& states, std::size_t index) const;

  std::vector<std::string> components_;
  bool match_hidden_;
};

}  // namespace sluice::file_source
